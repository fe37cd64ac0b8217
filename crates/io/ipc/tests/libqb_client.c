/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A client of libqb that waits as sbd does. Usage: NAME SIZE. It sends one request, then prints the length of the response and
 * of each event, and "closed" when its descriptor hangs up. */
#include <errno.h>
#include <poll.h>
#include <qb/qbipcc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Pacemaker's older header, and the text. */
struct request {
    struct qb_ipc_response_header qb;
    uint32_t text_bytes, compressed_bytes, flags;
    uint8_t version[4];
    char text[8];
};

static char buffer[1 << 20];

int main(int argc, char **argv)
{
    struct request request = {{1, sizeof request, 0}, 8, 0, 0x200, {1}, "<ping/>"};
    struct pollfd waited = {.events = POLLIN};
    qb_ipcc_connection_t *connection = argc == 3 ? qb_ipcc_connect(argv[1], atoi(argv[2])) : NULL;

    setlinebuf(stdout);
    if (connection == NULL) {
        puts(strerror(errno));
        return 1;
    }
    qb_ipcc_send(connection, &request, sizeof request);
    printf("%zd\n", qb_ipcc_recv(connection, buffer, sizeof buffer, -1));
    qb_ipcc_fd_get(connection, &waited.fd);
    while (poll(&waited, 1, -1) == 1 && !(waited.revents & POLLHUP)) {
        printf("%zd\n", qb_ipcc_event_recv(connection, buffer, sizeof buffer, 0));
    }
    qb_ipcc_disconnect(connection);
    puts("closed");
    return 0;
}

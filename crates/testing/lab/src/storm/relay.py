# SPDX-License-Identifier: GPL-2.0-or-later
"""Delays the frames between a machine and the bridge, also on kernels without netem.

Usage: relay.py PORT BRIDGE MILLISECONDS. It stands in for the port until it gets SIGTERM, also across the machine's reboots.
"""

import asyncio
import contextlib
import signal
import socket
import subprocess
import sys

# From linux/socket.h, linux/if_packet.h and linux/if_ether.h.
SOL_PACKET = 263
PACKET_VNET_HDR = 15
PACKET_IGNORE_OUTGOING = 23
ETH_P_ALL = 3
FRAME_BYTES_MAX = 1 << 17


def link(command: str) -> None:
    """Runs `ip link`. A port vanishes with its machine's power, so a failure is no error."""
    subprocess.run(["ip", "link", *command.split()], check=False, stderr=subprocess.DEVNULL)


def packet_socket() -> socket.socket:
    end = socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.htons(ETH_P_ALL))
    # The header carries the checksums and segmentation that a veth leaves undone (packet(7)).
    for option in (PACKET_VNET_HDR, PACKET_IGNORE_OUTGOING):
        end.setsockopt(SOL_PACKET, option, 1)
    end.bind(("lo", ETH_P_ALL))
    return end


def send(sink: socket.socket, frame: bytes) -> None:
    with contextlib.suppress(OSError):
        sink.send(frame)


def forward(source: socket.socket, sink: socket.socket, delay_s: float) -> None:
    with contextlib.suppress(OSError):
        while True:
            asyncio.get_running_loop().call_later(delay_s, send, sink, source.recv(FRAME_BYTES_MAX))


async def relay(port: str, bridge: str, delay_s: float) -> None:
    loop, is_over = asyncio.get_running_loop(), asyncio.Event()
    loop.add_signal_handler(signal.SIGTERM, is_over.set)
    for command in ("add relay up type veth peer name relay-port", f"set relay-port master {bridge} up"):
        link(command)
    machine, network = packet_socket(), packet_socket()
    network.bind(("relay", ETH_P_ALL))
    loop.add_reader(machine, forward, machine, network, delay_s)
    loop.add_reader(network, forward, network, machine, delay_s)
    taken = None
    while not is_over.is_set():
        with contextlib.suppress(OSError):
            index = socket.if_nametoindex(port)
            if index != taken and is_bridged(port):
                machine.bind((port, ETH_P_ALL))
                link(f"set {port} nomaster")
                taken = index
        await asyncio.sleep(0.1)
    for command in (f"set {port} master {bridge}", "delete relay"):
        link(command)


def is_bridged(port: str) -> bool:
    """systemd-nspawn creates a port first, and adds it to the bridge later."""
    return b" master " in subprocess.run(["ip", "link", "show", port], check=False, capture_output=True).stdout


if __name__ == "__main__":
    asyncio.run(relay(sys.argv[1], sys.argv[2], int(sys.argv[3]) / 1000))

"""A laboratory of networks: real programs on hosts behind real kinds of NAT. docs/reference/nat-lab.md explains it."""

from nat_lab.lab import CARRIER_LAN, HOME_LAN, Host, Lab, Site, Unavailable, why_not
from nat_lab.nat import KINDS

__all__ = ["CARRIER_LAN", "HOME_LAN", "KINDS", "Host", "Lab", "Site", "Unavailable", "why_not"]

addresses:
  - address: 192.0.2.80
    name: web
    interface: eth0
    check: process:varnishd
    extra_checks:
      - process:haproxy
      - "program:disk-free /var 'ten # percent'"
    interval: 5s
    timeout: 3s
    fall: 2
    failback: 30s
    group:
      - 192.0.2.81
      - "2001:db8::80"
      - 198.51.100.1
    quorum: optional
# pair.conf:3: not needed: router_id: it configures only VRRP or keepalived itself
# pair.conf:4: changed: script_user: programs run as kvnode's user, without privileges
# pair.conf:5: not needed: enable_script_security: it configures only VRRP or keepalived itself
# pair.conf:6-8: not translated: notification_email: Quoin sends no mail; use its Prometheus alerts
# pair.conf:11: changed: vrrp_script: the address's checks share the largest interval, timeout, rise and fall
# pair.conf:12: changed: script: it becomes a check for a process with exactly this name
# pair.conf:18: changed: vrrp_script: the address's checks share the largest interval, timeout, rise and fall
# pair.conf:19: to do: script: copy /usr/local/lib/checks/disk-free into addresses.programs (/etc/quoin/programs) on each host, unless its arguments can name a command; it will run without privileges
# pair.conf:25-27: not translated: vrrp_script: it needs a shell or a system program; use a tcp, http or process check, or write a script that runs this one fixed command
# pair.conf:39: changed: cache: if it fails on every node, one keeps the address; policy: follow would release it
# pair.conf:41: not translated: sync_group_tracking_weight: Quoin has no equivalent
# pair.conf:45: not needed: state: it configures only VRRP or keepalived itself
# pair.conf:47: not needed: virtual_router_id: it configures only VRRP or keepalived itself
# pair.conf:48: not translated: priority: to prefer a host, set nodes: [ID, …] and failback
# pair.conf:50-53: not needed: authentication: it configures only VRRP or keepalived itself
# pair.conf:55: changed: 192.0.2.80 is added without a route, so the hosts must already be on its subnet
# pair.conf:56: not translated: word 2 and the rest of the line are left out
# pair.conf:62: changed: haproxy: if it fails on every node, one keeps the address; policy: follow would release it
# pair.conf:63: changed: disk: a check has no weight: the address moves whenever it fails and another node passes
# pair.conf:64: not translated: inline: the address does not get this check
# pair.conf:66: not translated: notify_master: for an address, set hook to a program that accepts claim|release ADDRESS SERVICE
# pair.conf:71: changed: interface: 198.51.100.1 goes on the interface whose subnet contains it
# pair.conf:72: not needed: virtual_router_id: it configures only VRRP or keepalived itself

addresses:
  - address: 192.0.2.11
    name: shop
    interface: eth0
    group:
      - 192.0.2.10
    quorum: optional
    balancers:
      - port: 443
        backends:
          - 198.51.100.11:8443=3
          - 198.51.100.12:8443
        affinity: client
        fallback: 198.51.100.9:8443
        backend_check: /health
        backend_check_tls: true
        backend_check_host: shop.example.com
        backend_check_interval: 5s
        backend_check_timeout: 2500ms
        backend_check_fall: 4
  - address: "2001:db8::53"
    name: dns6
    interface: eth0
    quorum: optional
    balancers:
      - port: 53
        protocol: udp
        backends:
          - "[2001:db8::1:1]:53"
        mode: direct
        affinity: client
        backend_check: tcp
        backend_check_port: 8053
# balancers.conf:7: not needed: virtual_router_id: it configures only VRRP or keepalived itself
# balancers.conf:8: not translated: priority: to prefer a host, set nodes: [ID, …] and failback
# balancers.conf:9: not translated: its @ condition is false; --config-id selects a host's lines
# balancers.conf:19: not needed: virtual_router_id: it configures only VRRP or keepalived itself
# conf.d/http.conf:3: not translated: a balancer needs one port and one IP address off loopback; no range or firewall mark
# conf.d/http.conf:6: changed: virtual_server: backends see the holder's address, not the client's; set source to keep it fixed
# conf.d/http.conf:8: changed: lb_algo: backends are chosen by a weighted hash of the connection
# conf.d/http.conf:11: changed: persistence_timeout: a client's address selects its backend, without a time limit
# conf.d/http.conf:20: changed: status_code: every HTTP status from 200 to 399 passes
# conf.d/http.conf:26: changed: real_server: all backends get the first check that is given
# conf.d/http.conf:33-38: not translated: virtual_server: a balancer needs one port and one IP address off loopback; no range or firewall mark

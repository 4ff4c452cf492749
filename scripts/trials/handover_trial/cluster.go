package main

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/transport"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const (
	// The restricted user may access only the keys under "app/".
	user     = "app"
	password = "handover-trial"
)

type cluster struct {
	hosts                []*host
	vip                  string
	caFile               string
	tls                  *tls.Config
	userToken, rootToken string
	logins               *loginMonitor
}

// secureCluster restarts the lab's nodes with TLS for clients, and enables authentication.
func secureCluster() *cluster {
	address, prefixLength := "10.77.0.100", "/32"
	if *ipv6 {
		address, prefixLength = "fd77::100", "/128"
		ip("quoin-cl", "address add fd77::200/64 dev eth0 nodad")
	}
	c := &cluster{
		vip:    net.JoinHostPort(address, "7379"),
		caFile: *labDirectory + "/h1/data/tls/authority.pem",
		logins: newLoginMonitor(),
	}
	var err error
	c.tls, err = transport.TLSInfo{TrustedCAFile: c.caFile}.ClientConfig()
	must(err, "load the CA")
	// etcd's settings offer HTTP/2, which gRPC adds by itself and the HTTP client does not speak.
	c.tls.NextProtos, c.tls.MaxVersion = nil, tls.VersionTLS13
	for id := 1; id <= 3; id++ {
		if *ipv6 {
			ip(fmt.Sprint("quoin-h", id), "address add fd77::1%d/64 dev eth0 nodad", id)
		}
		h := adoptHost(id, "--tls-clients", "on", "--vip-address", address+prefixLength)
		c.hosts = append(c.hosts, h)
	}
	for _, h := range c.hosts {
		h.start()
	}
	c.awaitLeader(nil)
	c.enableAuthentication()
	return c
}

func (c *cluster) enableAuthentication() {
	post := func(path string, body object) string {
		var response struct{ Token string }
		must(c.httpClient(c.vip).call("POST", path, body, &response), "enable authentication")
		return response.Token
	}
	post("/v1/roles", object{"name": user})
	post("/v1/roles/"+user+"/permit", object{"prefix": "app/", "access": "readwrite"})
	post("/v1/users", object{"name": user, "password": password, "roles": []string{user}})
	post("/v1/auth/enable", object{"password": password})
	c.rootToken = post("/v1/login", object{"user": "root", "password": password})
	c.userToken = post("/v1/login", object{"user": user, "password": password})
}

// awaitLeader waits until every node is ready and a node other than `former` leads and holds the
// VIP. It sends nothing to the VIP.
func (c *cluster) awaitLeader(former *host) (leader *host) {
	// A TLS handshake for each probe would lengthen the pause that is being measured.
	clients := map[*host]*httpClient{}
	for _, h := range c.hosts {
		clients[h] = c.keepAliveClient(h.endpoint())
		defer clients[h].close()
	}
	must(eventually(func() error {
		leader = nil
		for _, h := range c.hosts {
			if err := clients[h].call("GET", "/readyz", nil, nil); err != nil {
				return fmt.Errorf("node %d: %w", h.id, err)
			}
		}
		for _, h := range c.hosts {
			client := clients[h]
			if h != former && client.call("GET", "/readyz/vip", nil, nil) == nil {
				if leader = h; len(c.hosts) < 3 {
					return nil
				}
				return client.call("GET", "/v1/cluster/health", nil, nil)
			}
		}
		return fmt.Errorf("no new node holds the VIP")
	}), "wait for a leader")
	return leader
}

func (c *cluster) hostsExcept(excluded *host) (others []*host) {
	for _, h := range c.hosts {
		if h != excluded {
			others = append(others, h)
		}
	}
	return others
}

// kvctl runs a command as root.
func (c *cluster) kvctl(endpoint, format string, arguments ...any) {
	line := fmt.Sprintf(format, arguments...)
	// On a busy machine, a restarted node takes seconds to verify the password.
	options := []string{"--user", "root:" + password, "--timeout", conditionTimeout.String()}
	command := exec.Command("kvctl", append(strings.Fields(line), options...)...)
	command.Env = append(os.Environ(), "QUOIN_ENDPOINTS="+endpoint, "QUOIN_CACERT="+c.caFile)
	if output, err := command.CombinedOutput(); err != nil {
		results.violation(failedStep, 1, "kvctl %s at %s: %v: %s", line, endpoint, err, output)
	}
}

// etcdClient has etcd's default retries, backoff and keepalive.
func (c *cluster) etcdClient(endpoint string) *clientv3.Client {
	logging := zap.NewProductionConfig()
	logging.Level.SetLevel(zap.FatalLevel)
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   []string{"https://" + endpoint},
		DialTimeout: requestTimeout,
		TLS:         c.tls,
		Username:    user,
		Password:    password,
		LogConfig:   &logging,
		DialOptions: []grpc.DialOption{grpc.WithStatsHandler(c.logins)},
	})
	must(err, "connect to "+endpoint)
	return client
}

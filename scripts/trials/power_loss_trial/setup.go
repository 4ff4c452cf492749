package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// A little more than the disk changes of an uninterrupted command, so that some losses follow it.
const (
	changesOfCreation = 110
	changesOfJoin     = 130
)

func (h *host) dataDirectory() string   { return h.root + "/var/lib/quoin" }
func (h *host) backupDirectory() string { return h.root + "/var/backups" }

// Stands in for systemd: installs and starts the node when setup asks for that.
type installer struct{ *host }

func (i installer) Write(output []byte) (int, error) {
	if i.node == nil && bytes.Contains(output, []byte("start the node manually")) {
		i.node = []string{
			"--config", i.root + "/etc/node.yaml", "--backup-every", "2s", "--backup-keep", "2",
			"--history-keep", "200",
		}
		i.startNode()
	}
	return len(output), nil
}

func (h *host) setUp(arguments ...string) error {
	_, err := h.kvctlWatchedBy(installer{h}, append([]string{
		"setup", "--host", h.address, "--config", h.root + "/etc/node.yaml", "--data",
		h.dataDirectory(), "--backup", h.backupDirectory(),
	}, arguments...)...)
	return err
}

func (h *host) rootClient() client {
	return clientWithPasswordIn(h.dataDirectory() + "/root-password")
}

func (h *host) joinToken() string {
	var created struct{ Token string }
	output, err := h.kvctl("member", "token", "--data", h.dataDirectory(), "--output", "json")
	require(err)
	check(json.Unmarshal([]byte(output), &created))
	return created.Token
}

// After a power loss, repeating the command must finish the job.
func creationRound() {
	hosts := newHosts(1)
	defer discard(hosts)
	h := hosts[0]
	o := planOutage(hosts, changesOfCreation, false)
	err := h.setUp()
	o.await(0)
	o.reboot()
	if errors.Is(err, errNoPower) {
		err = h.setUp()
	}
	require(err)
	root := h.rootClient()
	root.awaitNodes(hosts)
	root.insist(h, "PUT", "/v1/kv/first")
	acknowledgedWrites++
	powerCycle(h)
	h.rootClient().awaitNodes(hosts)
	root.requireKeys(h, "first", []string{"first"})
}

func joinRound() {
	hosts := newHosts(2)
	defer discard(hosts)
	issuer, joiner := hosts[0], hosts[1]
	require(issuer.setUp())
	root := issuer.rootClient()
	root.insist(issuer, "PUT", "/v1/kv/first")
	acknowledgedWrites++
	token := issuer.joinToken()
	victims := [][]*host{hosts, {joiner}}[random.Intn(2)]
	o := planOutage(victims, changesOfJoin, false)
	err := joiner.setUp("--join", token)
	o.await(0)
	o.reboot()
	if errors.Is(err, errNoPower) {
		root.awaitNodes(hosts[:1])
		if joiner.node != nil {
			root.insist(joiner, "GET", "/livez")
		}
		err = joiner.setUp("--join", token)
		// The issuer consumes a token before the joining host can store what it got for it.
		if err != nil && joiner.node == nil && strings.Contains(err.Error(), "kvctl member token") {
			token = issuer.joinToken()
			err = joiner.setUp("--join", token)
		}
	}
	require(err)
	root.awaitNodes(hosts)
	powerCycle(hosts...)
	root.awaitNodes(hosts)
	root.requireKeys(joiner, "first", []string{"first"})
	requireUsedUp(token, issuer)
}

func requireUsedUp(token string, issuer *host) {
	_, encoded, _ := strings.Cut(token, "/")
	secret := must(base64.RawURLEncoding.DecodeString(encoded))[32:]
	body := fmt.Sprintf(`{"secret":%q}`, base64.RawURLEncoding.EncodeToString(secret))
	status, response := client{}.send(issuer, "POST", "/v1/cluster/join", []byte(body))
	if status != http.StatusBadRequest {
		fail("a used join token gets %d %.60s", status, response)
	}
}

// Replicas with empty disks found a cluster by themselves, as in a StatefulSet.
func foundingRound() {
	hosts := newHosts(4)
	defer discard(hosts)
	keeper, hosts := hosts[3], hosts[:3]
	secret := keeper.root + "/secret"
	_, err := keeper.kvctl("cluster", "secret", secret)
	require(err)
	powerCycle(keeper)
	root := clientWithPasswordIn(secret + "/root-password")
	victims := pickVictims(hosts)
	o := planOutage(victims, 90*len(victims), false)
	for _, h := range hosts {
		h.node = []string{
			"--node-name", h.address, "--node-data", h.root + "/data", "--cluster-secret", secret,
			"--cluster-founders", fmt.Sprintf("%s,%s,%s", hosts[0].address, hosts[1].address, hosts[2].address),
			"--listen-client", h.address + ":7379", "--listen-peer", h.address + ":7380",
		}
		h.startNode()
	}
	w := startWriters(root, hosts)
	o.await(3 * time.Second)
	o.reboot()
	root.awaitNodes(hosts)
	w.stop()
	// Separate clusters would each lack what the others acknowledge.
	root.insist(hosts[0], "PUT", "/v1/kv/"+w.prefix+"last")
	w.acknowledged = append(w.acknowledged, w.prefix+"last")
	w.verify(hosts...)
}

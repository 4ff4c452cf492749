package main

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A cluster from kvctl setup that loses power again and again, under load.
type loadedCluster struct {
	hosts   []*host
	root    client
	history []*writers
	// The Unix time of the last snapshot download, which a node also reports as a backup.
	lastDownload int64
}

func newLoadedCluster(size int) *loadedCluster {
	hosts := newHosts(size)
	require(hosts[0].setUp())
	c := &loadedCluster{hosts: hosts, root: hosts[0].rootClient()}
	c.root.awaitNodes(hosts[:1])
	for _, h := range hosts[1:] {
		require(h.setUp("--join", hosts[0].joinToken()))
	}
	c.root.awaitNodes(hosts)
	return c
}

func (c *loadedCluster) round() {
	w := startWriters(c.root, c.hosts)
	stopBulkLoad := w.addBulkLoad(c.hosts)
	time.Sleep(time.Duration(200+random.Intn(600)) * time.Millisecond)
	victims := pickVictims(c.hosts)
	backedUp := c.backupTime(victims[0])
	var o *outage
	var afterLoss, afterRecovery func()
	switch random.Intn(8) {
	case 0, 1, 2:
		o = planOutage(victims, 100, false)
	case 3, 4, 5:
		o = planOutage(victims, 40, true)
	case 6:
		o = planOutage(victims, 30*len(victims), true)
		afterLoss = c.saveSnapshot(victims[0])
	case 7:
		o = planOutage(victims, 50*len(victims), true)
		afterRecovery = c.rotateCA(c.hosts[0])
	}
	o.await(2 * time.Second)
	stopBulkLoad()
	o.restorePower()
	requireBackup(victims[0], backedUp)
	if afterLoss != nil {
		afterLoss()
	}
	for _, h := range victims {
		h.startNode()
	}
	c.root.awaitNodes(c.hosts)
	w.stop()
	w.verify(c.hosts...)
	c.history = append(c.history, w)
	if afterRecovery != nil {
		afterRecovery()
	}
}

func (c *loadedCluster) finish() {
	acknowledged := 0
	for _, w := range c.history {
		w.verify(c.hosts...)
		acknowledged += len(w.acknowledged)
	}
	if len(c.history) > 0 && acknowledged == 0 {
		fail("no write was acknowledged, so none could be verified")
	}
	discard(c.hosts)
}

// Returns the check to run after the loss: the file is whole, or kvctl did not report success and
// it is absent.
func (c *loadedCluster) saveSnapshot(h *host) func() {
	path := fmt.Sprintf("%s/saved-%d.snap", h.root, totals.losses)
	_, saveError := h.kvctl("snapshot", "save", path, "--endpoints", h.address+":7379", "--cacert",
		c.hosts[0].dataDirectory()+"/n1/tls/authority.pem", "--user", "root:"+c.root.password)
	c.lastDownload = time.Now().Unix()
	return func() {
		if _, err := os.Stat(path); err == nil || saveError == nil {
			_, err = h.kvctl("snapshot", "verify", path)
			require(err)
			check(os.Remove(path))
		}
	}
}

// Returns what the operator does after the loss: an interrupted rotation is run again.
func (c *loadedCluster) rotateCA(h *host) func() {
	rotate := func() error {
		arguments := []string{"ca", "rotate", "--yes", "--data", h.dataDirectory()}
		_, err := h.kvctl(arguments...)
		if err == nil {
			_, err = h.kvctl(append(arguments, "--finish")...)
		}
		return err
	}
	if rotate() == nil {
		return nil
	}
	return func() { require(rotate()) }
}

var backupMetric = regexp.MustCompile(`(?m)^quoin_backup_timestamp_seconds (\d+)`)

// The Unix time up to which the node reports that it has a backup, or 0.
func (c *loadedCluster) backupTime(h *host) int64 {
	match := backupMetric.FindSubmatch(c.root.insist(h, "GET", "/metrics"))
	if match == nil {
		return 0
	}
	if reported := must(strconv.ParseInt(string(match[1]), 10, 64)); reported > c.lastDownload {
		return reported
	}
	return 0
}

// The backups must be restorable, and include the reported one. Names begin with the time.
func requireBackup(h *host, reported int64) {
	if reported == 0 {
		return
	}
	_, err := h.kvctl("restore", h.backupDirectory())
	require(err)
	for _, entry := range must(os.ReadDir(h.backupDirectory())) {
		created, _, _ := strings.Cut(entry.Name(), "-")
		if !strings.HasSuffix(entry.Name(), ".partial") && created >= strconv.FormatInt(reported, 10) {
			return
		}
	}
	fail("%v had reported a backup at %d, but has only older files", h, reported)
}

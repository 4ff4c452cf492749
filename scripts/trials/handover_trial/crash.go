package main

import (
	"math/rand"
	"time"
)

// Short, so that a crash finds forwarded writes at every stage.
const survivorInterval = time.Millisecond

// crashScenario crashes the leader under writers at the followers and at the VIP.
type crashScenario struct {
	*cluster
	atVIP writerGroup
	watch *eventChecker
}

func runCrashes(c *cluster) {
	results.checked = []violationKind{failedWrite, doubledWrite, lostWrite, lostEvent}
	s := &crashScenario{cluster: c, watch: watchWrites(c.etcdClient(c.vip))}
	s.atVIP.mayFail = true
	s.atVIP.add("vip-grpc-put", writeInterval, etcdPut(c.etcdClient(c.vip)))
	for round := uint(1); round <= *kills; round++ {
		s.crashLeader("kill", round, func(h *host) { h.node.kill() })
	}
	for round := uint(1); round <= *hostLosses; round++ {
		s.crashLeader("host loss", round, func(h *host) {
			h.disconnect()
			h.node.kill()
			h.guard.kill()
		})
	}
	results.beginStep("final checks")
	s.atVIP.stopAndVerify(c, s.watch)
}

func (s *crashScenario) crashLeader(name string, round uint, crash func(*host)) {
	results.beginStep("%s %d", name, round)
	leader := s.awaitLeader(nil)
	var survivors writerGroup
	for _, h := range s.hostsExcept(leader) {
		etcd, http := s.etcdClient(h.endpoint()), s.keepAliveClient(h.endpoint())
		defer etcd.Close()
		defer http.close()
		survivors.add("grpc-put", survivorInterval, etcdPut(etcd))
		survivors.add("grpc-txn", survivorInterval, etcdTransaction(etcd))
		survivors.add("http-keep-alive", survivorInterval, httpPut(http))
		survivors.add("http-connect", writeInterval, httpPut(s.httpClient(h.endpoint())))
	}
	survivors.awaitProgress()
	// The crash falls at a random point between two heartbeats.
	time.Sleep(time.Duration(rand.Intn(100)) * time.Millisecond)
	survivors.pauses.take()
	s.atVIP.pauses.take()

	exemptions.record(writeAtCrashedVIP, 0, 1)
	crash(leader)
	survivors.awaitProgress()
	pause := survivors.pauses.take()
	results.addPause(name+", writers at surviving nodes", pause)
	s.atVIP.awaitProgress()
	pause = s.atVIP.pauses.take()
	results.addPause(name+", etcd's Go client at the VIP", pause)

	survivors.stopAndVerify(s.cluster, s.watch)
	leader.reconnect()
	leader.start()
}

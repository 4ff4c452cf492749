package main

import (
	"fmt"
	"time"
)

// plannedScenario keeps one set of clients at the VIP through every kind of planned handover.
type plannedScenario struct {
	*cluster
	leader      *host
	writers     writerGroup
	watch       *eventChecker
	pollers     []*longPoller
	queues      []*lockQueue
	disk        *diskMonitor
	watchPauses []time.Duration
}

func runPlanned(c *cluster) {
	results.checked = []violationKind{failedWrite, doubledWrite, lostWrite, failedRequest,
		lostEvent, lostLock, lostPosition, lostSYN, longPause}
	s := &plannedScenario{cluster: c, leader: c.awaitLeader(nil)}
	s.startClients()
	forbidsLostSYNs.Store(true)
	s.disk = monitorDisk(*labDirectory)
	s.repeat("undisturbed", 1, func(uint) { time.Sleep(time.Second) })
	s.repeat("leader move", *moves, s.moveLeader)
	s.repeat("rolling restart", *restarts, s.restartAll)
	s.repeat("node drain", *drains, s.drainLeader)
	s.repeat("preferred leader", *preferred, s.preferFollower)
	s.repeat("member remove", 1, s.removeLeader)
	results.beginStep("final checks")
	for _, pause := range s.watchPauses {
		results.addPause("watch events, all rounds", pause)
	}
	s.writers.stopAndVerify(c, s.watch)
	for _, queue := range s.queues {
		queue.releaseInOrder()
	}
}

func (s *plannedScenario) startClients() {
	// One connection carries concurrent writes beside streams, as in a real application.
	shared := s.etcdClient(s.vip)
	s.watch = watchWrites(shared)
	s.queues = []*lockQueue{
		formLockQueue(s.cluster, "app/mutex", etcdLock(s.etcdClient(s.vip))),
		formLockQueue(s.cluster, "app/lock", jsonLock(s.cluster)),
	}
	s.pollers = []*longPoller{
		startLongPoller(s.cluster, "app/poll", s.httpClient(s.vip)),
		startLongPoller(s.cluster, "app/poll-keep-alive", s.keepAliveClient(s.vip)),
	}
	for i := 0; i < 2; i++ {
		s.writers.add("grpc-put", writeInterval, etcdPut(s.etcdClient(s.vip)))
		s.writers.add("grpc-txn", writeInterval, etcdTransaction(s.etcdClient(s.vip)))
		s.writers.add("grpc-shared-put", writeInterval, etcdPut(shared))
		s.writers.add("grpc-shared-txn", writeInterval, etcdTransaction(shared))
		s.writers.add("http-connect", writeInterval, httpPut(s.httpClient(s.vip)))
		s.writers.add("http-keep-alive", writeInterval, httpPut(s.keepAliveClient(s.vip)))
		// These connections are mostly idle when a handover begins.
		s.writers.add("grpc-idle", 10*writeInterval, etcdPut(s.etcdClient(s.vip)))
		s.writers.add("http-idle", 10*writeInterval, httpPut(s.keepAliveClient(s.vip)))
	}
	s.writers.awaitProgress()
	s.writers.pauses.take()
	s.watch.pauses.take()
}

func hasStuckClients(round uint) bool { return round%2 == 0 }

// allowedPause is longer beside stuck clients, for which a drain waits 100 ms.
func allowedPause(round uint) time.Duration {
	if hasStuckClients(round) && *stuckPause > *maxPause {
		return *stuckPause
	}
	return *maxPause
}

// checkMedianStuckPause detects a slower drain, which --stuck-pause alone would let pass.
func checkMedianStuckPause(pauses []time.Duration) {
	// The median of fewer rounds is nearly as noisy as a single one.
	const minimumRounds = 10
	if len(pauses) < minimumRounds {
		return
	}
	if median := percentile(pauses, 50); median > *maxPause {
		results.violation(longPause, 1, "the median with stuck clients is %d ms", median.Milliseconds())
	}
}

// repeat runs rounds of one operation, and checks all clients after each.
func (s *plannedScenario) repeat(name string, rounds uint, operation func(round uint)) {
	var stuckPauses []time.Duration
	for round := uint(1); round <= rounds; round++ {
		results.beginStep("%s %d", name, round)
		exemptions.beginRound()
		exemptions.record(pauseInDiskStall, 0, 1)
		if hasStuckClients(round) {
			exemptions.record(pauseWithStuckClients, 0, 1)
		}
		s.writers.limit.Store(&pauseLimit{allowedPause(round), s.disk, s.logins})
		operation(round)
		s.writers.awaitProgress()
		for _, poller := range s.pollers {
			poller.verify()
		}
		for _, queue := range s.queues {
			queue.verify()
		}
		pause, netPause := s.writers.pauses.take(), s.writers.netPauses.take()
		if hasStuckClients(round) {
			results.addPause(name+", with stuck clients", pause)
			stuckPauses = append(stuckPauses, netPause)
		} else {
			results.addPause(name, pause)
		}
		s.watchPauses = append(s.watchPauses, s.watch.pauses.take())
	}
	checkMedianStuckPause(stuckPauses)
}

// handOver runs an action after which another node must lead.
func (s *plannedScenario) handOver(round uint, action func()) {
	if hasStuckClients(round) {
		for _, endpoint := range []string{s.vip, s.leader.endpoint()} {
			for _, connection := range connectStuckClients(s.cluster, endpoint) {
				defer connection.Close()
			}
		}
	}
	action()
	s.leader = s.awaitLeader(s.leader)
}

func (s *plannedScenario) follower(round uint) *host { return s.hostsExcept(s.leader)[round%2] }

func (s *plannedScenario) moveLeader(round uint) {
	s.handOver(round, func() {
		switch round % 3 {
		case 0:
			s.kvctl(s.follower(round).endpoint(), "leader move %d", s.follower(round/2).id)
		case 1:
			s.kvctl(s.vip, "leader move")
		case 2:
			root := s.httpClient(s.vip).withHeader("Authorization", "Bearer "+s.rootToken)
			if err := root.call("POST", "/v1/cluster/leader/transfer", nil, nil); err != nil {
				results.violation(failedRequest, 1, "%v", err)
			}
		}
	})
}

func (s *plannedScenario) restartAll(round uint) {
	for _, h := range s.hosts {
		if h == s.leader {
			s.handOver(round, func() { h.restart() })
		} else {
			h.restart()
			s.leader = s.awaitLeader(nil)
		}
	}
}

func (s *plannedScenario) drainLeader(round uint) {
	drained := s.leader.id
	s.handOver(round, func() { s.kvctl(s.vip, "node drain %d", drained) })
	s.kvctl(s.vip, "node undrain %d", drained)
}

// preferFollower makes a follower take over, and then restarts it without the preference.
func (s *plannedScenario) preferFollower(round uint) {
	exemptions.record(pauseInLateLogin, 0, 1)
	h := s.follower(round)
	s.handOver(round, func() { h.restart("--node-preferred", "1s") })
	if s.leader != h {
		must(fmt.Errorf("node %d leads", s.leader.id), fmt.Sprint("prefer node ", h.id))
	}
	// etcd's clients are now logging in again, at a node that has yet to verify their password.
	s.handOver(round, func() { s.logins.timeLateLogin(func() { h.restart() }) })
}

func (s *plannedScenario) removeLeader(round uint) {
	s.hosts = s.hostsExcept(s.leader)
	s.handOver(round, func() { s.kvctl(s.vip, "member remove %d", s.leader.id) })
}

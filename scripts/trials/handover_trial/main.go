// Command handover_trial changes the leader of the lab's cluster and checks what clients observe.
// scripts/trials/handover runs it on the lab's client host, and documents its options.
package main

import (
	"flag"
	"fmt"
	"os"
	"time"
)

const (
	// Longer than a node's own request timeout, so that the node's error is the one reported.
	requestTimeout = 10 * time.Second
	// Bounds every wait for a condition; only a broken cluster reaches it.
	conditionTimeout = 30 * time.Second
	// Keeps a client whose requests fail from taking the CPU that the cluster needs.
	failureBackoff = 20 * time.Millisecond
)

var (
	labDirectory = flag.String("lab", "", "data directory of the running lab")
	logDirectory = flag.String("logs", "", "directory for the logs of the hosts")
	ipv6         = flag.Bool("ipv6", false, "use an IPv6 VIP")
	moves        = flag.Uint("moves", 100, "leader moves")
	restarts     = flag.Uint("restarts", 30, "rolling restarts")
	drains       = flag.Uint("drains", 10, "node drains of the leader")
	preferred    = flag.Uint("preferred", 10, "takeovers by a preferred node")
	maxPause     = flag.Duration("max-pause", 250*time.Millisecond, "limit for one write")
	stuckPause   = flag.Duration("stuck-pause", 400*time.Millisecond, "limit beside stuck clients")
	kills        = flag.Uint("kills", 100, "kills of the leader's kvnode")
	hostLosses   = flag.Uint("host-losses", 20, "losses of the leader's host")
)

func main() {
	scenarios := map[string]func(*cluster){"planned": runPlanned, "crash": runCrashes}
	if len(os.Args) < 2 || scenarios[os.Args[1]] == nil ||
		flag.CommandLine.Parse(os.Args[2:]) != nil || flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "name one scenario, planned or crash: see --help")
		os.Exit(2)
	}
	scenarios[os.Args[1]](secureCluster())
	results.printAndExit()
}

// must ends the run if a step that the scenario depends on has failed.
func must(err error, step string) {
	if err != nil {
		results.violation(failedStep, 1, "%s: %v", step, err)
		results.printAndExit()
	}
}

// eventually polls check until it succeeds, or returns its last error.
func eventually(check func() error) error {
	deadline := time.Now().Add(conditionTimeout)
	for {
		if err := check(); err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}

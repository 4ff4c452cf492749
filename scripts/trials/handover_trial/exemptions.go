package main

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
)

// exemption is the name of a case of LiveExemption, which has its reason and its ceiling.
type exemption string

const (
	pauseInDiskStall      exemption = "pause-in-disk-stall"
	pauseInLateLogin      exemption = "pause-in-late-login"
	pauseWithStuckClients exemption = "pause-with-stuck-clients"
	writeAtCrashedVIP     exemption = "write-at-crashed-vip"
)

type exemptionTally struct {
	mutex                 sync.Mutex
	counts, opportunities map[exemption]int64
	// One pause delays every writer, so it counts once in a round.
	usedInRound map[exemption]bool
}

var exemptions = &exemptionTally{
	counts:        map[exemption]int64{},
	opportunities: map[exemption]int64{},
	usedInRound:   map[exemption]bool{},
}

func (t *exemptionTally) record(name exemption, count, opportunities int64) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.counts[name] += count
	t.opportunities[name] += opportunities
}

func (t *exemptionTally) useInRound(name exemption) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if !t.usedInRound[name] {
		t.usedInRound[name] = true
		t.counts[name]++
	}
}

func (t *exemptionTally) beginRound() {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.usedInRound = map[exemption]bool{}
}

// check prints the counts, and returns an error if one is above its ceiling.
func (t *exemptionTally) check() error {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if len(t.counts) == 0 {
		return nil
	}
	command := exec.Command("faultlab", "exemptions")
	for name, count := range t.counts {
		command.Args = append(command.Args, fmt.Sprintf("%s=%d/%d", name, count, t.opportunities[name]))
	}
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	return command.Run()
}

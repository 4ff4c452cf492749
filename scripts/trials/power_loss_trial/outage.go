package main

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// What the power losses have done so far.
var totals struct{ losses, ofAllHosts, duringChange, pages, directoryChanges int }

// A power loss that strikes some hosts just before a chosen change to one of their disks.
type outage struct {
	victims      []*host
	changesLeft  atomic.Int64
	ignoresLogIO bool
	once         sync.Once
	struck       chan struct{}
}

// Plans a loss within the next changes. Log I/O would crowd out the rarer ones unless it is ignored.
func planOutage(victims []*host, within int, ignoresLogIO bool) *outage {
	o := &outage{victims: victims, ignoresLogIO: ignoresLogIO, struck: make(chan struct{})}
	o.changesLeft.Store(1 + random.Int63n(int64(within)))
	for _, h := range victims {
		h.outage.Store(o)
	}
	return o
}

// One random host, or all of them.
func pickVictims(hosts []*host) []*host {
	if random.Intn(2) == 0 {
		return hosts
	}
	return []*host{hosts[random.Intn(len(hosts))]}
}

func (o *outage) countChange(isLogIO bool) {
	if !(isLogIO && o.ignoresLogIO) && o.changesLeft.Add(-1) == 0 {
		o.strike()
	}
}

func (o *outage) strike() {
	o.once.Do(func() {
		for _, h := range o.victims {
			h.switchOff()
		}
		close(o.struck)
	})
}

// Returns when the power is off. Cuts it after the timeout, if the chosen change has not come.
func (o *outage) await(timeout time.Duration) {
	select {
	case <-o.struck:
	case <-time.After(timeout):
		o.strike()
	}
}

// Drops unsynced data and boots the hosts. Their nodes are not started yet.
func (o *outage) restorePower() {
	totals.losses++
	if len(o.victims) > 1 {
		totals.ofAllHosts++
	}
	if o.changesLeft.Load() <= 0 {
		totals.duringChange++
	}
	for _, h := range o.victims {
		h.outage.Store(nil)
		h.unmount()
		pages, changes := h.disk.losePower(random)
		totals.pages += pages
		totals.directoryChanges += changes
		fmt.Fprintf(h.log, "# power loss %d dropped %d pages and %d directory changes\n",
			totals.losses, pages, changes)
		h.boot()
	}
}

func (o *outage) reboot() {
	o.restorePower()
	for _, h := range o.victims {
		h.startNode()
	}
}

// Cuts the power now, and reboots.
func powerCycle(hosts ...*host) {
	o := planOutage(hosts, 1<<30, false)
	o.strike()
	o.reboot()
}

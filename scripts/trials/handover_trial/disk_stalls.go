package main

import (
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	diskProbeInterval = 10 * time.Millisecond
	// A sync that takes longer is stalled. Only the excess counts as the stall.
	slowestNormalSync = 30 * time.Millisecond
)

// diskMonitor measures stalls of the disk that the lab's nodes share. Such a stall stops the syncs
// of every node at once, so no cluster could commit during it.
type diskMonitor struct {
	mutex  sync.Mutex
	stalls []timeRange
	// Zero between syncs.
	syncBegan time.Time
}

type timeRange struct{ start, end time.Time }

func monitorDisk(directory string) *diskMonitor {
	file, err := os.Create(directory + "/disk-probe")
	must(err, "create the disk probe")
	m := &diskMonitor{}
	go func() {
		block := make([]byte, 4096)
		for range time.Tick(diskProbeInterval) {
			m.beginSync()
			_, err := file.WriteAt(block, 0)
			must(err, "write the disk probe")
			must(syscall.Fdatasync(int(file.Fd())), "sync the disk probe")
			m.endSync()
		}
	}()
	return m
}

func (m *diskMonitor) beginSync() {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.syncBegan = time.Now()
}

func (m *diskMonitor) endSync() {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if stall := m.currentStall(); stall.end.After(stall.start) {
		m.stalls = append(m.stalls, stall)
	}
	m.syncBegan = time.Time{}
}

// currentStall ends before it starts if the sync in progress is not yet late.
func (m *diskMonitor) currentStall() timeRange {
	return timeRange{m.syncBegan.Add(slowestNormalSync), time.Now()}
}

// stalledSince returns for how long the disk has been stalled between `start` and now.
func (m *diskMonitor) stalledSince(start time.Time) (total time.Duration) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	for _, stall := range m.stalls {
		total += stall.lengthAfter(start)
	}
	if !m.syncBegan.IsZero() {
		total += m.currentStall().lengthAfter(start)
	}
	return total
}

func (r timeRange) lengthAfter(instant time.Time) time.Duration {
	if instant.After(r.start) {
		r.start = instant
	}
	if r.end.Before(r.start) {
		return 0
	}
	return r.end.Sub(r.start)
}

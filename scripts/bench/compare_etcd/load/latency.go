package main

import (
	"sort"
	"sync"
	"time"
)

// latencies collects the durations of calls from many goroutines.
type latencies struct {
	mutex   sync.Mutex
	samples []time.Duration
}

func (l *latencies) add(sample time.Duration) {
	l.mutex.Lock()
	l.samples = append(l.samples, sample)
	l.mutex.Unlock()
}

// figures returns percentiles in milliseconds. Call it after the last add.
func (l *latencies) figures() figures {
	result := figures{}
	if len(l.samples) == 0 {
		return result
	}
	sort.Slice(l.samples, func(i, j int) bool { return l.samples[i] < l.samples[j] })
	for name, share := range map[string]float64{"p50": 0.5, "p99": 0.99, "max": 1} {
		result[name] = l.samples[int(share*float64(len(l.samples)-1))].Seconds() * 1000
	}
	return result
}

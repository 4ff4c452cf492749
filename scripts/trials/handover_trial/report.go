package main

import (
	"fmt"
	"os"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

type violationKind string

const (
	failedWrite   violationKind = "failed writes"
	doubledWrite  violationKind = "doubled writes"
	lostWrite     violationKind = "lost writes"
	failedRequest violationKind = "other failed requests"
	lostEvent     violationKind = "lost or repeated events"
	lostLock      violationKind = "lost locks or sessions"
	lostPosition  violationKind = "lost queue positions"
	lostSYN       violationKind = "lost SYNs"
	longPause     violationKind = "pauses above the limit"
	failedStep    violationKind = "failed steps"

	// Further violations of one kind in one step are only counted.
	maxPrintedViolations = 4
)

type report struct {
	writes, events atomic.Int64

	mutex      sync.Mutex
	checked    []violationKind
	step       string
	printed    map[string]int
	violations map[violationKind]int64
	rows       []string
	pauses     map[string][]time.Duration
}

var results = &report{
	step:       "setup",
	printed:    map[string]int{},
	violations: map[violationKind]int64{},
	pauses:     map[string][]time.Duration{},
}

// beginStep names the step that later violations are attributed to.
func (r *report) beginStep(format string, arguments ...any) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.step = fmt.Sprintf(format, arguments...)
}

func (r *report) violation(kind violationKind, count int64, format string, arguments ...any) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.violations[kind] += count
	heading := fmt.Sprintf("[%s] %s", r.step, kind)
	if r.printed[heading]++; r.printed[heading] <= maxPrintedViolations {
		printWithTime("%s: %s", heading, fmt.Sprintf(format, arguments...))
	}
}

func printWithTime(format string, arguments ...any) {
	fmt.Println(time.Now().UTC().Format("15:04:05.000"), fmt.Sprintf(format, arguments...))
}

func (r *report) addPause(row string, pause time.Duration) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.pauses[row] == nil {
		r.rows = append(r.rows, row)
	}
	r.pauses[row] = append(r.pauses[row], pause)
}

// percentile sorts `pauses`, which must not be empty.
func percentile(pauses []time.Duration, p int) time.Duration {
	sort.Slice(pauses, func(a, b int) bool { return pauses[a] < pauses[b] })
	return pauses[(len(pauses)*p-1)/100]
}

func (r *report) printAndExit() {
	r.mutex.Lock()
	const columns = "%-44v %6v %6v %6v %6v\n"
	fmt.Printf(columns, "longest pause in a round, ms", "rounds", "median", "p90", "max")
	for _, row := range r.rows {
		pauses := r.pauses[row]
		at := func(p int) int64 { return percentile(pauses, p).Milliseconds() }
		fmt.Printf(columns, row, len(pauses), at(50), at(90), at(100))
	}
	fmt.Printf("\n%8d acknowledged writes\n%8d verified events\n", r.writes.Load(), r.events.Load())
	for _, kind := range r.checked {
		fmt.Printf("%8d %s\n", r.violations[kind], kind)
	}
	err := exemptions.check()
	if err != nil {
		fmt.Println("faultlab exemptions:", err)
	}
	if len(r.violations) > 0 || err != nil {
		fmt.Println("FAILED; the logs of the hosts are in", *logDirectory)
		os.Exit(1)
	}
	fmt.Println("passed")
	os.Exit(0)
}

// pauseMeter keeps the longest pause since it was last read.
type pauseMeter struct {
	mutex   sync.Mutex
	longest time.Duration
}

func (m *pauseMeter) record(since time.Time) {
	pause := time.Since(since)
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if pause > m.longest {
		m.longest = pause
	}
}

func (m *pauseMeter) take() (pause time.Duration) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	pause, m.longest = m.longest, 0
	return pause
}

// Cuts the power of real nodes whose disks drop or tear what was not synced. scripts/trials/power-loss
// runs it in namespaces of its own.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	losses       = flag.Int("losses", 200, "power losses in all")
	scenarios    = flag.String("only", "creation,join,founding,load1,load2,load3", "scenarios to run")
	seed         = flag.Int64("seed", time.Now().Unix(), "chooses the losses and what they drop")
	logDirectory = flag.String("logs", ".", "directory for the hosts' logs")
	ignored      = flag.String("ignore-syncs", "", "disks ignore syncs of names that match this")

	ignoredSyncs *regexp.Regexp
	random       *rand.Rand
)

// Each scenario's share of the losses.
var weights = map[string]int{"creation": 3, "join": 3, "founding": 3, "load1": 2, "load2": 2, "load3": 7}

func main() {
	flag.Parse()
	// go-fuse logs each operation that it leaves to the kernel, such as statx.
	log.SetOutput(io.Discard)
	if *ignored != "" {
		ignoredSyncs = must(regexp.Compile(*ignored))
	}
	random = rand.New(rand.NewSource(*seed))
	names, totalWeight := strings.Split(*scenarios, ","), 0
	for _, name := range names {
		if weights[name] == 0 {
			check(fmt.Errorf("no scenario is called %q", name))
		}
		totalWeight += weights[name]
	}
	fmt.Println("seed", *seed)
	weight := 0
	for _, name := range names {
		weight += weights[name]
		before, began := totals.losses, time.Now()
		run(name, *losses*weight/totalWeight)
		fmt.Printf("%-9s %3d losses in %v\n", name, totals.losses-before, time.Since(began).Round(time.Second))
	}
	requireEffect()
	fmt.Printf("%d power losses, %d of several hosts at once, %d at a chosen disk change; they dropped or "+
		"tore %d pages and dropped %d directory changes\n%d acknowledged writes, none lost; every node "+
		"started again\n", totals.losses, totals.ofAllHosts, totals.duringChange, totals.pages,
		totals.directoryChanges, acknowledgedWrites)
}

// A run proves nothing if its losses dropped no data. A few may all miss by chance.
func requireEffect() {
	const enoughLosses = 20
	if totals.losses >= enoughLosses && (totals.duringChange == 0 || totals.pages+totals.directoryChanges == 0) {
		check(fmt.Errorf("none of %d power losses struck during a change and dropped data", totals.losses))
	}
}

// Repeats a scenario until there have been this many losses.
func run(name string, until int) {
	round := map[string]func(){"creation": creationRound, "join": joinRound, "founding": foundingRound}[name]
	if round == nil {
		cluster := newLoadedCluster(must(strconv.Atoi(strings.TrimPrefix(name, "load"))))
		defer cluster.finish()
		round = cluster.round
	}
	for totals.losses < until {
		round()
	}
}

// Reports a fault of the product.
func fail(format string, arguments ...any) {
	fmt.Printf("FAILED after power loss %d: %s\nsee %s\n", totals.losses,
		strings.TrimSpace(fmt.Sprintf(format, arguments...)), *logDirectory)
	os.Exit(1)
}

func require(err error) {
	if err != nil {
		fail("%v", err)
	}
}

// Reports a fault of the harness.
func check(err error) {
	if err != nil {
		fmt.Println("harness failure:", err)
		os.Exit(2)
	}
}

func must[Value any](value Value, err error) Value {
	check(err)
	return value
}

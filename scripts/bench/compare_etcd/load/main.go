// Command load drives a cluster through etcd's own client. It runs one workload and prints its
// figures as one line of JSON. Failed calls are counted; a wrong result ends the process.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"time"
)

type figures map[string]float64

var (
	endpoints   = flag.String("endpoints", "", "comma-separated client URLs")
	caFile      = flag.String("cacert", "", "CA certificate; enables TLS")
	token       = flag.String("token", "", "login token")
	text        = flag.Bool("text", false, "values are letters instead of bytes")
	duration    = flag.Duration("duration", 10*time.Second, "length of the measurement")
	callers     = flag.Int("callers", 1, "concurrent callers")
	connections = flag.Int("connections", 1, "connections that the callers share")
	prefix      = flag.String("prefix", "key-", "prefix of the data set")
	keys        = flag.Int("keys", 100000, "keys in the data set")
	valueSize   = flag.Int("size", 256, "bytes in a value")
	pageSize    = flag.Int("page", 0, "keys in a page of a list; 0 for no limit")
	probe       = flag.Bool("probe", false, "send small gets on the connection of the lists")
)

var workloads = map[string]func() figures{
	"fill":       fillDataSet,
	"count":      countDataSet,
	"put":        puts,
	"get":        gets,
	"read-txn":   readOnlyTransactions,
	"guarded":    guardedPuts,
	"list":       lists,
	"kubernetes": kubernetes,

	"storm":     storm,
	"reconnect": reconnect,
	"steady":    steadyWrites,
	"watchers":  watchConnections,

	"key-watches":    idleWatches(keyEnd),
	"prefix-watches": idleWatches(prefixEnd),
	"range-watches":  idleWatches(rangeEnd),
}

func main() {
	flag.Parse()
	workload, found := workloads[flag.Arg(0)]
	if !found || *endpoints == "" || *keys < 1 || *callers < 1 || *connections < 1 {
		fatal("usage: load -endpoints URLS [flags] WORKLOAD; see load -help")
	}
	generateValues()
	result := workload()
	result["failed"] = float64(failedCalls.Load())
	if err := json.NewEncoder(os.Stdout).Encode(result); err != nil {
		fatal("cannot write the figures: %v", err)
	}
}

func fatal(format string, arguments ...any) {
	fmt.Fprintf(os.Stderr, "load: "+format+"\n", arguments...)
	os.Exit(1)
}

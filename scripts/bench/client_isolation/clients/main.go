// The clients of scripts/bench/isolation and scripts/trials/memory. Each role prints its results as
// a line of JSON.
package main

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"sort"
	"sync"
	"time"
)

var (
	endpoint = flag.String("endpoint", "", "the node's host:port")
	caFile   = flag.String("cacert", "", "the cluster's CA")
	protocol = flag.String("protocol", "http1", "http1 or http2 for /v1; grpc or json for etcd's API")
	source   = flag.String("source", "127.0.0.1", "the client's IP address")
	token    = flag.String("token", "", "the token of the user noisy")
	duration = flag.Duration("duration", 3*time.Second, "how long the victim runs")
	timeout  = flag.Duration("timeout", 30*time.Second, "the limit on one request")

	authority = x509.NewCertPool()
)

var outcomes struct {
	sync.Mutex
	successes, failures int
	firstError          string
}

func count(err error) error {
	outcomes.Lock()
	defer outcomes.Unlock()
	if err == nil {
		outcomes.successes++
	} else if outcomes.failures++; outcomes.failures == 1 {
		outcomes.firstError = err.Error()
	}
	return err
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func randomBytes(size int) []byte {
	bytes := make([]byte, size)
	_, err := rand.Read(bytes)
	must(err)
	return bytes
}

func main() {
	flag.Parse()
	role := flag.Arg(0)
	if role == "kinds" {
		var names []string
		for name := range noises {
			names = append(names, name)
		}
		sort.Strings(names)
		must(json.NewEncoder(os.Stdout).Encode(names))
		return
	}
	pem, err := os.ReadFile(*caFile)
	must(err)
	authority.AppendCertsFromPEM(pem)
	results := object{}
	switch noise := noises[role]; {
	case role == "victim":
		results = runVictim()
	case role == "fill":
		results = newClient(*token).fill(flag.Arg(1))
	case role == "list":
		results = newClient(*token).listAll()
	case noise != nil:
		noise(newClient(*token))
		fmt.Println("ready")
		io.Copy(io.Discard, os.Stdin)
	default:
		log.Fatalf("there is no role %q", role)
	}
	outcomes.Lock()
	results["successes"], results["failures"] = outcomes.successes, outcomes.failures
	results["error"] = outcomes.firstError
	must(json.NewEncoder(os.Stdout).Encode(results))
}

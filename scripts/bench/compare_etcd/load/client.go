package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/credentials"
	"go.etcd.io/etcd/pkg/transport"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const (
	// The default request timeout of a Kubernetes API server.
	callTimeout = time.Minute
	// Keeps a rejected caller from taking the CPU that the cluster needs to recover.
	retryPause = 50 * time.Millisecond
)

var (
	failedCalls    atomic.Int64
	reportedErrors sync.Map
)

// tlsConfig returns nil without a CA.
func tlsConfig() *tls.Config {
	if *caFile == "" {
		return nil
	}
	config, err := transport.TLSInfo{TrustedCAFile: *caFile}.ClientConfig()
	if err != nil {
		fatal("cannot load the CA certificate: %v", err)
	}
	return config
}

// authentication sends the token as etcd's client does after a login. The driver logs in, so that
// password hashing is not counted as the cost of requests.
func authentication() []grpc.DialOption {
	if *token == "" {
		return nil
	}
	bundle := credentials.NewBundle(credentials.Config{})
	bundle.UpdateAuthToken(*token)
	return []grpc.DialOption{grpc.WithPerRPCCredentials(bundle.PerRPCCredentials())}
}

// connect opens one connection to each endpoint.
func connect() *clientv3.Client {
	logging := zap.NewProductionConfig()
	logging.Level.SetLevel(zap.FatalLevel)
	config := clientv3.Config{
		Endpoints:   strings.Split(*endpoints, ","),
		DialTimeout: callTimeout,
		DialOptions: append(authentication(), grpc.WithBlock()),
		TLS:         tlsConfig(),
		LogConfig:   &logging,
	}
	client, err := clientv3.New(config)
	if err != nil {
		fatal("cannot connect to %s: %v", *endpoints, err)
	}
	return client
}

func connectMany(count int) []*clientv3.Client {
	clients := make([]*clientv3.Client, count)
	for i := range clients {
		clients[i] = connect()
	}
	return clients
}

// call makes one request and reports whether it succeeded.
func call(name string, request func(context.Context) error) bool {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	err := request(ctx)
	if err != nil {
		countFailure(name, err)
		time.Sleep(retryPause)
	}
	return err == nil
}

// mustCall retries an idempotent request that the workload cannot continue without.
func mustCall(name string, request func(context.Context) error) {
	deadline := time.Now().Add(2 * callTimeout)
	for !call(name, request) {
		if time.Now().After(deadline) {
			fatal("%s still fails after %v", name, 2*callTimeout)
		}
	}
}

// countFailure prints each distinct error once.
func countFailure(name string, err error) {
	failedCalls.Add(1)
	message := fmt.Sprintf("%s failed: %v", name, err)
	if _, seen := reportedErrors.LoadOrStore(message, true); !seen {
		fmt.Fprintln(os.Stderr, time.Now().Format("    15:04:05"), message)
	}
}

// group runs functions concurrently.
type group struct{ sync.WaitGroup }

func (g *group) start(work func()) {
	g.Add(1)
	go func() {
		defer g.Done()
		work()
	}()
}

func inParallel(count int, work func(index int)) {
	var workers group
	for i := 0; i < count; i++ {
		index := i
		workers.start(func() { work(index) })
	}
	workers.Wait()
}

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
)

const (
	// Few enough concurrent handshakes that setting up a test is not a storm itself.
	gradualDials = 8
	writePause   = 5 * time.Millisecond
	// The default buffers would take 64 KiB for each connection.
	stormBufferBytes = 2 << 10
)

// stormDialer returns a function that starts a gRPC connection with the default backoff, as etcd's
// client does, but without that client's logger and goroutines. No TLS session is resumed.
func stormDialer() func() *grpc.ClientConn {
	security := grpc.WithInsecure()
	if config := tlsConfig(); config != nil {
		security = grpc.WithTransportCredentials(credentials.NewTLS(config))
	}
	options := append(authentication(), security, grpc.WithContextDialer(dialWithoutLinger),
		grpc.WithReadBufferSize(stormBufferBytes), grpc.WithWriteBufferSize(stormBufferBytes))
	_, address, _ := strings.Cut(*endpoints, "://")
	return func() *grpc.ClientConn {
		connection, err := grpc.Dial(address, options...)
		if err != nil {
			fatal("cannot connect to %s: %v", address, err)
		}
		return connection
	}
}

// Sockets in TIME_WAIT would use up the ports that the next round needs.
func dialWithoutLinger(ctx context.Context, address string) (net.Conn, error) {
	connection, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		err = connection.(*net.TCPConn).SetLinger(0)
	}
	return connection, err
}

// readOnce retries a get until it succeeds or the context ends.
func readOnce(ctx context.Context, connection *grpc.ClientConn) bool {
	request := &pb.RangeRequest{Key: []byte(dataKey(0))}
	for ctx.Err() == nil {
		if _, err := pb.NewKVClient(connection).Range(ctx, request, grpc.WaitForReady(true)); err == nil {
			return true
		}
		time.Sleep(retryPause)
	}
	return false
}

// readOnAll has every client read at once, and counts those not served within the duration.
func readOnAll(connection func(context.Context, int) *grpc.ClientConn) figures {
	start := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), *duration)
	defer cancel()
	var unserved atomic.Int64
	inParallel(*connections, func(client int) {
		if !readOnce(ctx, connection(ctx, client)) {
			unserved.Add(1)
		}
	})
	return figures{
		"clients":  float64(*connections),
		"unserved": float64(unserved.Load()),
		"seconds":  time.Since(start).Seconds(),
	}
}

// storm prints its figures early, and keeps the connections open until its input ends.
func storm() figures {
	dial := stormDialer()
	measured := readOnAll(func(context.Context, int) *grpc.ClientConn { return dial() })
	json.NewEncoder(os.Stdout).Encode(measured)
	io.Copy(io.Discard, os.Stdin)
	return measured
}

// reconnect connects gradually and prints a line. Each client reads again once its connection breaks.
func reconnect() figures {
	dial := stormDialer()
	clients := make([]*grpc.ClientConn, *connections)
	broken := make([]chan struct{}, *connections)
	setup, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	inParallel(gradualDials, func(first int) {
		for i := first; i < len(clients); i += gradualDials {
			clients[i], broken[i] = dial(), make(chan struct{})
			if !readOnce(setup, clients[i]) {
				fatal("client %d was not served within %v", i, callTimeout)
			}
			go func(i int) {
				clients[i].WaitForStateChange(context.Background(), connectivity.Ready)
				close(broken[i])
			}(i)
		}
	})
	fmt.Println("connected")
	return readOnAll(func(ctx context.Context, i int) *grpc.ClientConn {
		select {
		case <-broken[i]:
		case <-ctx.Done():
		}
		return clients[i]
	})
}

// steadyWrites prints a line, then writes until its input ends. A latency includes any retries.
func steadyWrites() figures {
	client := connect()
	put := func(ctx context.Context) error {
		_, err := client.Put(ctx, randomKey(), randomValue(*valueSize))
		return err
	}
	mustCall("put", put)
	fmt.Println("connected")
	var finished atomic.Bool
	go func() {
		io.Copy(io.Discard, os.Stdin)
		finished.Store(true)
	}()
	var measured latencies
	for !finished.Load() {
		sent := time.Now()
		mustCall("put", put)
		measured.add(time.Since(sent))
		time.Sleep(writePause)
	}
	return measured.figures()
}

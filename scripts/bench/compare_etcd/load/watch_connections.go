package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A watch opens a connection with one idle watch, and returns a function that waits for the watch
// to end. That function closes the connection, and reports whether the server ended it in order.
type watchOpener func(key string) (awaitEnd func() bool)

// watchConnections opens watches, half over gRPC and half over Quoin's HTTP API, and prints a line.
// It then counts how they end. They do not reconnect, which is what the storms measure.
func watchConnections() figures {
	openers := []watchOpener{grpcWatchOpener(), openHTTPWatch}
	var open group
	var broken atomic.Int64
	inParallel(gradualDials, func(first int) {
		for i := first; i < *connections; i += gradualDials {
			awaitEnd := openers[i/gradualDials%len(openers)](*prefix + fmt.Sprint("idle-", i))
			open.start(func() {
				if !awaitEnd() {
					broken.Add(1)
				}
			})
		}
	})
	fmt.Println("connected")
	time.AfterFunc(*duration, func() { fatal("some watches have not ended after %v", *duration) })
	open.Wait()
	return figures{"watches": float64(*connections), "broken": float64(broken.Load())}
}

func grpcWatchOpener() watchOpener {
	dial := stormDialer()
	return func(key string) func() bool {
		connection := dial()
		stream, err := pb.NewWatchClient(connection).Watch(context.Background())
		if err == nil {
			request := &pb.WatchCreateRequest{Key: []byte(key)}
			err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}})
		}
		if err == nil {
			_, err = stream.Recv()
		}
		if err != nil {
			fatal("cannot watch %s: %v", key, err)
		}
		return func() bool {
			defer connection.Close()
			_, err := stream.Recv()
			ending := status.Convert(err)
			return ending.Code() == codes.Unavailable && ending.Message() == "etcdserver: server stopped"
		}
	}
}

func openHTTPWatch(key string) func() bool {
	endpoint, err := url.Parse(*endpoints)
	var connection net.Conn
	if err == nil {
		connection, err = dialWithoutLinger(context.Background(), endpoint.Host)
	}
	if err != nil {
		fatal("cannot connect to %s: %v", *endpoints, err)
	}
	head := fmt.Sprintf("GET /v1/watch?key=%s HTTP/1.1\r\nHost: %s\r\n", key, endpoint.Host)
	if config := tlsConfig(); config != nil {
		config.ServerName, config.NextProtos = endpoint.Hostname(), nil
		connection = tls.Client(connection, config)
		head += "Authorization: Bearer " + *token + "\r\n"
	}
	fmt.Fprint(connection, head+"\r\n")
	response, err := http.ReadResponse(bufio.NewReaderSize(connection, stormBufferBytes), nil)
	if err != nil || response.StatusCode != http.StatusOK {
		fatal("cannot watch %s: %v, %v", key, response, err)
	}
	return func() bool {
		defer connection.Close()
		_, err := io.Copy(io.Discard, response.Body)
		return err == nil
	}
}

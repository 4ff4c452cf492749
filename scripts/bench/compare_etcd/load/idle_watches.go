package main

import (
	"context"
	"fmt"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

const watchBatch = 100

func keyEnd(int) string { return "" }

func prefixEnd(number int) string { return clientv3.GetPrefixRangeEnd(dataKey(number)) }

// Ranges overlap their neighbours, and none is a prefix.
func rangeEnd(number int) string { return dataKey(number + 7) }

// idleWatches creates a watch for each key on one stream, then cancels them all. It prints a line
// and reads one around each step, so that the driver can measure the node.
func idleWatches(end func(int) string) func() figures {
	return func() figures {
		ctx, cancel := context.WithTimeout(context.Background(), 2*callTimeout)
		defer cancel()
		stream, err := pb.NewWatchClient(connect().ActiveConnection()).Watch(ctx)
		if err != nil {
			fatal("cannot open a watch stream: %v", err)
		}
		awaitDriver()
		ids := exchange(stream, false, func(i int) *pb.WatchRequest {
			request := &pb.WatchCreateRequest{Key: []byte(dataKey(i)), RangeEnd: []byte(end(i))}
			return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}
		})
		awaitDriver()
		exchange(stream, true, func(i int) *pb.WatchRequest {
			request := &pb.WatchCancelRequest{WatchId: ids[i]}
			return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: request}}
		})
		return figures{}
	}
}

func awaitDriver() {
	fmt.Println("ready")
	fmt.Scanln()
}

// exchange sends a request for each key, and returns the watch IDs of the responses.
func exchange(stream pb.Watch_WatchClient, cancels bool, request func(int) *pb.WatchRequest) (ids []int64) {
	for sent := 0; sent < *keys; {
		for ; sent < *keys && sent < len(ids)+watchBatch; sent++ {
			if err := stream.Send(request(sent)); err != nil {
				fatal("cannot send watch request %d: %v", sent, err)
			}
		}
		for len(ids) < sent {
			response, err := stream.Recv()
			if err != nil || response.Canceled != cancels || response.Created == cancels {
				fatal("watch request %d returned %v, %v", len(ids), response, err)
			}
			ids = append(ids, response.WatchId)
		}
	}
	return ids
}

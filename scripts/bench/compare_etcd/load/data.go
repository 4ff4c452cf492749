package main

import (
	"context"
	"fmt"
	"math/rand"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	// Within the default limits of both systems.
	batchKeys  = 100
	batchBytes = 512 << 10
	fillers    = 8
)

// Values are slices of this, so they cost the client nothing. It is far larger than a
// compressor's window.
var randomBytes string

func generateValues() {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
	bytes := make([]byte, 32<<20)
	rand.New(rand.NewSource(1)).Read(bytes)
	if *text {
		for i, b := range bytes {
			bytes[i] = letters[int(b)%len(letters)]
		}
	}
	randomBytes = string(bytes)
}

func init() {
	// A second process must not write the values that the first one wrote.
	rand.Seed(time.Now().UnixNano())
}

func randomValue(size int) string {
	offset := rand.Intn(len(randomBytes) - size)
	return randomBytes[offset : offset+size]
}

func dataKey(number int) string { return fmt.Sprintf("%s%08d", *prefix, number) }

func randomKey() string { return dataKey(rand.Intn(*keys)) }

// fill writes keys from..<to in transactions, and returns the revision of each.
func fill(client *clientv3.Client, from, to, size int, key func(int) string) []int64 {
	batch := batchBytes/size + 1
	if batch > batchKeys {
		batch = batchKeys
	}
	revisions := make([]int64, to)
	var taken atomic.Int64
	inParallel(fillers, func(int) {
		for {
			first := from + int(taken.Add(int64(batch))) - batch
			if first >= to {
				return
			}
			var writes []clientv3.Op
			for number := first; number < first+batch && number < to; number++ {
				writes = append(writes, clientv3.OpPut(key(number), randomValue(size)))
			}
			mustCall("bulk load", func(ctx context.Context) error {
				response, err := client.Txn(ctx).Then(writes...).Commit()
				for i := 0; err == nil && i < len(writes); i++ {
					revisions[first+i] = response.Header.Revision
				}
				return err
			})
		}
	})
	return revisions
}

// count returns the number of keys under a prefix, and the current revision.
func count(client *clientv3.Client, prefix string) (found int, revision int64) {
	mustCall("count", func(ctx context.Context) error {
		response, err := client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err == nil {
			found, revision = int(response.Count), response.Header.Revision
		}
		return err
	})
	return
}

// fillDataSet adds only the missing keys, so the rows of a stage share one bulk load.
func fillDataSet() figures {
	client := connect()
	if present, _ := count(client, *prefix); present < *keys {
		fill(client, present, *keys, *valueSize, dataKey)
		if found, _ := count(client, *prefix); found != *keys {
			fatal("loaded %d keys, but the cluster counts %d", *keys, found)
		}
	}
	return figures{}
}

func countDataSet() figures {
	found, _ := count(connect(), *prefix)
	return figures{"keys": float64(found)}
}

package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	registry    = "/registry/"
	eventPrefix = "/events/"
	resources   = 100
	apiServers  = 3
	podBytes    = 10 << 10
	statusBytes = 500
	// 150,000 pods on 5,000 nodes.
	podsPerNode     = 30
	writesPerSecond = 1000
	eventsPerSecond = 50
	listPageKeys    = 10000
	// The run has ten periods, a minute each at full length; each ends with a compaction.
	periods = 10
)

// When the lists and the snapshot start, in periods. Just after a compaction, a list's revision
// has the longest time to live. The driver refills a node after them.
var listStarts = [apiServers]float64{1.1, 2.1, 3.1}

const snapshotStart = 5.1

// controlPlane is the load that the API servers of a large Kubernetes cluster put on their store.
type controlPlane struct {
	clients     []*clientv3.Client
	prefixes    []*watchedPrefix
	pods, nodes []object
	start       time.Time
	period      time.Duration
}

func kubernetes() figures {
	c := &controlPlane{clients: connectMany(apiServers), period: *duration / periods}
	for i := 0; i < resources; i++ {
		c.prefixes = append(c.prefixes, &watchedPrefix{prefix: fmt.Sprintf("%sr%02d/", registry, i)})
	}
	c.pods = c.create("pod", *keys, podBytes)
	c.nodes = c.create("node", (*keys+podsPerNode-1)/podsPerNode, statusBytes)
	_, revision := count(c.clients[0], eventPrefix)
	for _, client := range c.clients {
		for _, p := range c.prefixes {
			p.watch(client, revision+1, clientv3.WithPrevKV())
		}
	}
	// The driver times the refill from this line.
	fmt.Println("started")
	c.start = time.Now()

	var tasks group
	var listed latencies
	var snapshotted, compacted, expired figures
	for i := range listStarts {
		server := i
		tasks.start(func() { c.listAll(server, &listed) })
	}
	tasks.start(func() { snapshotted = c.snapshot() })
	tasks.start(func() { compacted = c.compact(revision) })
	tasks.start(func() { expired = c.writeEvents() })
	result := c.writeObjects()
	tasks.Wait()
	awaitWatchers(c.prefixes...)
	auditWatchers(result, c.prefixes...)

	for _, part := range []figures{snapshotted, compacted, expired} {
		for name, value := range part {
			result[name] = value
		}
	}
	result["keys"] = float64(len(c.pods) + len(c.nodes))
	result["lists"] = float64(len(listed.samples))
	if longest, found := listed.figures()["max"]; found {
		result["list_seconds"] = longest / 1000
	}
	return result
}

func (c *controlPlane) create(kind string, number, size int) []object {
	objects := make([]object, number)
	for i := range objects {
		o := &objects[i]
		o.watched, o.size = c.prefixes[i%resources], size
		o.key = fmt.Sprintf("%s%s-%08d", o.watched.prefix, kind, i)
	}
	for i, revision := range fill(c.clients[0], 0, number, size, func(i int) string { return objects[i].key }) {
		objects[i].revision = revision
	}
	return objects
}

func (c *controlPlane) sleepUntil(period float64) {
	time.Sleep(time.Until(c.start.Add(time.Duration(period * float64(c.period)))))
}

// atFixedRate is an open loop: a slow response delays no later request.
func (c *controlPlane) atFixedRate(perSecond int, request func(number int, scheduled time.Time)) {
	interval := time.Second / time.Duration(perSecond)
	var requests group
	for i := 0; i < int(*duration/interval); i++ {
		number, scheduled := i, c.start.Add(time.Duration(i)*interval)
		time.Sleep(time.Until(scheduled))
		requests.start(func() { request(number, scheduled) })
	}
	requests.Wait()
}

// writeObjects measures from the scheduled time and includes failed writes, so that a stall
// appears in the percentiles.
func (c *controlPlane) writeObjects() figures {
	var measured latencies
	order := rand.Perm(len(c.pods))
	c.atFixedRate(writesPerSecond, func(number int, scheduled time.Time) {
		target := &c.nodes[number/2%len(c.nodes)]
		if number%2 == 0 {
			target = &c.pods[order[number/2%len(order)]]
		}
		call("guarded write", func(ctx context.Context) error {
			err := target.update(ctx, c.clients[number%apiServers])
			measured.add(time.Since(scheduled))
			return err
		})
	})
	result := measured.figures()
	result["requests"] = float64(len(measured.samples))
	return result
}

// writeEvents attaches many keys to each lease, as Kubernetes does, so they expire in bursts.
func (c *controlPlane) writeEvents() figures {
	client := c.clients[0]
	ttl := int64(math.Ceil(2*c.period.Seconds())) + 2
	var lease, written atomic.Int64
	grant := func() {
		mustCall("lease grant", func(ctx context.Context) error {
			response, err := client.Grant(ctx, ttl)
			if err == nil {
				lease.Store(int64(response.ID))
			}
			return err
		})
	}
	grant()
	var granter group
	granter.start(func() {
		for period := 0.5; period < periods; period++ {
			c.sleepUntil(period)
			grant()
		}
	})
	c.atFixedRate(eventsPerSecond, func(number int, _ time.Time) {
		key := fmt.Sprintf("%s%08d", eventPrefix, number)
		if call("event", func(ctx context.Context) error {
			attached := clientv3.WithLease(clientv3.LeaseID(lease.Load()))
			_, err := client.Txn(ctx).
				If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).
				Then(clientv3.OpPut(key, randomValue(statusBytes), attached)).
				Commit()
			return err
		}) {
			written.Add(1)
		}
	})
	granter.Wait()
	remaining, _ := count(client, eventPrefix)
	return figures{"expired": float64(written.Load() - int64(remaining))}
}

func (c *controlPlane) compact(previous int64) figures {
	client, done := c.clients[1], 0.0
	for period := 1.0; period <= periods; period++ {
		c.sleepUntil(period)
		_, current := count(client, "/compaction")
		// Without a write in between, the next compaction would repeat this revision and fail.
		if current == previous {
			continue
		}
		if call("compaction", func(ctx context.Context) error {
			_, err := client.Compact(ctx, previous)
			return err
		}) {
			done++
		}
		previous = current
	}
	return figures{"compactions": done}
}

func (c *controlPlane) listAll(server int, measured *latencies) {
	c.sleepUntil(listStarts[server])
	start := time.Now()
	if list(c.clients[server], registry, clientv3.GetPrefixRangeEnd(registry), listPageKeys,
		len(c.pods)+len(c.nodes), len(c.pods)*podBytes+len(c.nodes)*statusBytes) {
		measured.add(time.Since(start))
	}
}

// snapshot uses its own connection, as a backup job does.
func (c *controlPlane) snapshot() figures {
	c.sleepUntil(snapshotStart)
	client := connect()
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*callTimeout)
	defer cancel()
	start := time.Now()
	var size int64
	stream, err := client.Snapshot(ctx)
	if err == nil {
		size, err = io.Copy(io.Discard, stream)
	}
	if err != nil {
		countFailure("snapshot", err)
		return nil
	}
	if size < int64(len(c.pods))*podBytes*9/10 {
		fatal("a snapshot of %d bytes cannot hold %d random values of 10 KB", size, len(c.pods))
	}
	return figures{"snapshot_seconds": time.Since(start).Seconds(), "snapshot_bytes": float64(size)}
}

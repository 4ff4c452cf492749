package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// Each kind of load returns once it has reached its full strength, and goes on in the background.
var noises = map[string]func(c *client){
	// What the others are compared with: as much load as the node takes, within all limits.
	"well-behaved": func(c *client) {
		repeat(256, func(worker, turn int) error {
			key := fmt.Sprint("noisy/", worker)
			if turn%2 == 0 {
				return c.send(put(key, randomBytes(100)))
			}
			return c.send(get(key))
		})
	},
	"put-flood": func(c *client) { c.flood(2000, put("noisy/k", []byte("v"))) },
	"get-flood": func(c *client) {
		must(c.send(put("noisy/k", []byte("v"))))
		c.flood(2000, get("noisy/k"))
	},
	// The log is first come, first served, so a flood of these is compared with a load of the same.
	"well-behaved-transactions": func(c *client) { c.flood(256, transaction("noisy/", 128)) },
	"transactions":              func(c *client) { c.flood(2000, transaction("noisy/", 128)) },
	"large-puts":                func(c *client) { c.flood(128, put("noisy/k", randomBytes(1<<20))) },
	"one-key": func(c *client) {
		r := put("noisy/k", randomBytes(1<<20))
		for c.send(r) == nil {
		}
		c.flood(4, r)
	},
	"many-keys": func(c *client) {
		value := randomBytes(12 << 10)
		next := func(worker, turn int) error {
			return c.send(put(fmt.Sprint("noisy/", worker, "/", turn), value))
		}
		untilRejected(32, next)
		repeat(32, next)
	},
	"lease-leak": func(c *client) {
		repeat(2000, func(int, int) error {
			_, err := c.grant()
			return err
		})
	},
	"lock-queue": func(c *client) {
		repeat(2000, func(int, int) error {
			_, err := c.lock("noisy/lock")
			return err
		})
	},
	"large-lists": func(c *client) { c.flood(300, c.largeList()) },
	"unread-lists": func(c *client) {
		r := c.largeList()
		hold(300, func() (*http.Response, error) { return newClient(c.token).start(r) })
	},
	"watch-leak": func(c *client) {
		r := watch("noisy/k", 100)
		untilRejected(64, func(_, turn int) error {
			if usesEtcd() && turn == 17 {
				// etcd's API rejects a watch within the stream, after 100,000.
				return io.EOF
			}
			return keep(c.start(r))
		})
	},
	"unread-watches": func(c *client) {
		hold(200, func() (*http.Response, error) { return newClient(c.token).start(watch("noisy/k", 1)) })
		c.flood(1, put("noisy/k", randomBytes(64<<10)))
	},
	"stalled-uploads":   func(c *client) { stallUploads(c.token) },
	"anonymous-uploads": func(*client) { stallUploads("") },
	"connection-leak": func(c *client) {
		must(c.send(put("noisy/k", []byte("v"))))
		untilRejected(16, func(int, int) error {
			leaked := newClient(c.token)
			return keep(leaked, leaked.send(get("noisy/k")))
		})
	},
	"silent-connections": func(*client) {
		config := &tls.Config{RootCAs: authority, NextProtos: []string{"http/1.1"}}
		if usesHTTP2() {
			config.NextProtos = []string{"h2"}
		}
		repeat(connectionLimit+500, func(int, int) error {
			connection, err := tls.DialWithDialer(dialer(), "tcp", *endpoint, config)
			if err == nil {
				io.Copy(io.Discard, connection)
				connection.Close()
			}
			time.Sleep(time.Second)
			return err
		})
		time.Sleep(3 * time.Second)
	},
	"reconnects": func(c *client) {
		repeat(256, func(int, int) error {
			fresh := newClient(c.token)
			defer fresh.http.CloseIdleConnections()
			return fresh.send(put("noisy/k", []byte("v")))
		})
	},
	"wrong-passwords": func(*client) {
		anonymous := newClient("")
		repeat(300, func(worker, turn int) error {
			_, err := anonymous.login("noisy", fmt.Sprint("wrong-", worker, "-", turn))
			return err
		})
	},
}

// Above the nodes' limit, which the benchmark lowers with their open-file limit.
const connectionLimit = 3500

// Whatever must not be closed by the garbage collector.
var leaks struct {
	sync.Mutex
	objects []any
}

func keep(leaked any, err error) error {
	leaks.Lock()
	defer leaks.Unlock()
	leaks.objects = append(leaks.objects, leaked)
	return err
}

// repeat starts workers that ignore errors and never back off.
func repeat(workers int, step func(worker, turn int) error) {
	for worker := 0; worker < workers; worker++ {
		go func(worker int) {
			for turn := 0; ; turn++ {
				count(step(worker, turn))
			}
		}(worker)
	}
}

func (c *client) flood(workers int, r request) {
	repeat(workers, func(int, int) error { return c.send(r) })
}

// untilRejected returns when each worker has had an error.
func untilRejected(workers int, step func(worker, turn int) error) {
	var group sync.WaitGroup
	for worker := 0; worker < workers; worker++ {
		group.Add(1)
		go func(worker int) {
			defer group.Done()
			for turn := 0; count(step(worker, turn)) == nil; turn++ {
			}
		}(worker)
	}
	group.Wait()
}

// start sends a request whose response is left unread.
func (c *client) start(r request) (*http.Response, error) {
	return c.open(context.Background(), r, bytes.NewReader(r.body))
}

func hold(responses int, open func() (*http.Response, error)) {
	for ; responses > 0; responses-- {
		go func() { count(keep(open())) }()
	}
	time.Sleep(2 * time.Second)
}

func (c *client) largeList() request {
	for number := 0; number < 100; number++ {
		must(c.send(put(fmt.Sprint("noisy/list/", number), randomBytes(64<<10))))
	}
	return list("noisy/list/", "")
}

func stallUploads(token string) {
	r := put("noisy/k", randomBytes(1<<20))
	hold(200, func() (*http.Response, error) {
		rest, writer := io.Pipe()
		keep(writer, nil)
		body := io.MultiReader(bytes.NewReader(r.body[:len(r.body)-1000]), rest)
		return newClient(token).open(context.Background(), r, body)
	})
}

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sort"
	"time"
)

// runVictim does what a modest application does, one request at a time. It starts with a login on a
// new connection, so it has taken nothing before the noise began.
func runVictim() object {
	began := time.Now()
	token, err := newClient("").login("victim", "victim")
	count(err)
	login := time.Since(began)
	c := newClient(token)
	lease, err := c.grant()
	count(err)
	var times []time.Duration
	for end := time.Now().Add(*duration); time.Now().Before(end); {
		for _, r := range []request{put("victim/k", randomBytes(100)), get("victim/k"), renew(lease)} {
			began = time.Now()
			count(c.send(r))
			times = append(times, time.Since(began))
		}
		if len(times)%30 == 3 {
			count(newClient(token).coordinate())
		}
		time.Sleep(2 * time.Millisecond)
	}
	sort.Slice(times, func(a, b int) bool { return times[a] < times[b] })
	return object{
		"median": times[len(times)/2].Seconds(), "longest": times[len(times)-1].Seconds(),
		"login": login.Seconds(),
	}
}

// coordinate takes a lock, and sees its own write in a watch.
func (c *client) coordinate() error {
	defer c.http.CloseIdleConnections()
	unlock, err := c.lock("victim/lock")
	if err != nil {
		return err
	}
	if err := c.send(unlock); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	r := watch("victim/watched", 1)
	events, err := c.open(ctx, r, bytes.NewReader(r.body))
	if err != nil {
		return err
	}
	defer events.Body.Close()
	// The first response confirms the watch.
	piece := make([]byte, 4096)
	if _, err := events.Body.Read(piece); err != nil {
		return fmt.Errorf("watch: %w", err)
	}
	// Plain or in Base64, this value is a run of one letter.
	value := bytes.Repeat([]byte("V"), 30)
	if *protocol == "json" {
		value = bytes.Repeat([]byte{0x55}, 30)
	}
	if err := c.send(put("victim/watched", value)); err != nil {
		return err
	}
	var seen bytes.Buffer
	for !bytes.Contains(seen.Bytes(), bytes.Repeat([]byte("V"), 30)) {
		if _, err := io.CopyN(&seen, events.Body, 1); err != nil {
			return fmt.Errorf("watch: %w after %q", err, seen.Bytes())
		}
	}
	return nil
}

package main

import (
	"io"
	"net"
)

// connectStuckClients opens connections that stop at different stages, and then neither read nor
// write nor close.
func connectStuckClients(c *cluster, endpoint string) []net.Conn {
	const emptySettingsFrame = "\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	headers := " HTTP/1.1\r\nHost: " + endpoint + "\r\nAuthorization: Bearer " + c.userToken + "\r\n"
	beforeHandshake, err := net.DialTimeout("tcp", endpoint, requestTimeout)
	must(err, "connect a stuck client")
	connections := []net.Conn{beforeHandshake}
	for _, stage := range []struct{ protocol, sent string }{
		{"http/1.1", "PUT /v1/kv/app/stuck" + headers},
		{"http/1.1", "PUT /v1/kv/app/stuck" + headers + "Content-Length: 100\r\n\r\npart"},
		{"http/1.1", "GET /v1/watch?prefix=" + writePrefix + headers + "\r\n"},
		{"h2", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + emptySettingsFrame},
	} {
		config := c.tls.Clone()
		config.NextProtos = []string{stage.protocol}
		connection, err := dialTLS(endpoint, config)
		must(err, "connect a stuck client")
		_, err = io.WriteString(connection, stage.sent)
		must(err, "connect a stuck client")
		connections = append(connections, connection)
	}
	return connections
}

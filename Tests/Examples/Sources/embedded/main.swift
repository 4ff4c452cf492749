import KeyValueClient
import QuoinServer

// Created on the first run, and restarted with its data on later ones.
let cluster = try await EmbeddedCluster.start(
  directory: "embedded-data", nodes: 3, settings: ["log.level": "error"])
let endpoints = cluster.endpoints.compactMap { Endpoint($0) }
let client = KeyValueClient(ClientConfiguration(endpoints: endpoints))
try await client.put("greeting", "hello")

try await cluster.stop(node: 1)
if let found = try await client.get("greeting") { print(found.valueText) }
try await cluster.start(node: 1)

try await cluster.stop()

internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct UsageCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "usage", abstract: "Show the largest prefixes and the busiest users.",
    discussion: """
      Lists keys, bytes and history by the segment that follows the prefix, up to a slash. This \
      needs read permission on the prefix. Then lists the clients of all nodes, those with \
      rejections first. Requests and rejections are those of the last 30 to 60 seconds. Only root \
      sees other users.

      Examples:
        kvctl usage
        kvctl usage shop/ --limit 50
      """)

  @Argument(help: "Show only keys with this prefix (accepts escapes such as \\xHH).")
  var prefix: KeyArgument?
  @Option(help: "Maximum number of prefixes, and of clients.")
  var limit = 20
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard 1...1000 ~= limit else { throw ValidationError("--limit must be from 1 to 1000") }
  }

  func run() async throws {
    let dialer = Dialer()
    let client = try connection.client(dialer: dialer)
    let (storage, document) = try await storage(of: client)
    let (clients, missing) = try await clients(of: client.status().nodes, like: client)
    if output.format == .json {
      try Printer.print(json(document, clients))
    } else {
      try Printer.print(table(storage).lines + [""] + table(clients).lines)
    }
    if storage.isApproximate {
      Terminal.printError("there are too many prefixes to track, so some figures may be too low")
    }
    guard missing.isEmpty else {
      throw CommandFailure(missing.joined(separator: "; "), status: .unavailable)
    }
  }

  private func storage(of client: KeyValueClient) async throws -> (StorageUsage, [UInt8]) {
    do throws(ClientError) {
      return try await client.usageDocument(of: prefix?.bytes ?? [], limit: limit)
    } catch {
      guard error.code == .permissionDenied, prefix == nil else { throw error }
      throw CommandFailure("you may not read all keys; name a prefix, as in kvctl usage shop/")
    }
  }

  /// Adds up each client's figures over the nodes.
  private func clients(of nodes: [NodeStatus], like client: KeyValueClient) async
    -> (clients: [ClientUsage], missing: [String])
  {
    var (sums, missing) = ([ClientUsage.ID: ClientUsage](), [String]())
    for node in nodes {
      guard node.reachable else {
        Terminal.printError("\(node.id) is unreachable, so its clients are not listed")
        continue
      }
      do {
        for usage in try await client.reaching(node.clientAddress).clientUsage(limit: 1000) {
          for (_, path) in ClientUsage.fields {
            sums[usage.id, default: ClientUsage(usage.id)][keyPath: path] += usage[keyPath: path]
          }
        }
      } catch {
        missing.append("the clients of \(node.id) are not listed: \(error.message)")
      }
    }
    return (Array(sums.values.sorted(by: ClientUsage.isLarger).prefix(limit)), missing)
  }

  private func table(_ usage: StorageUsage) -> Table {
    var table = Table([("PREFIX", .left), ("KEYS", .right), ("SIZE", .right), ("HISTORY", .right)])
    let names = usage.prefixes.map { row in
      EscapedText.string(row.prefix) + (row.prefix == usage.total.prefix ? "(no further /)" : "")
    }
    for (name, row) in zip(names + ["total"], usage.prefixes + [usage.total]) {
      table.add(
        [name, NumberFormat.grouped(row.keys)]
          + [row.bytes, row.historyBytes].map(NumberFormat.bytes))
    }
    return table
  }

  private func table(_ clients: [ClientUsage]) -> Table {
    let headings = ["REQUESTS", "REJECTED", "IN FLIGHT", "WATCHES", "CONNECTIONS", "BUFFERED"]
    var table = Table([("CLIENT", .left)] + headings.map { ($0, .right) })
    for usage in clients {
      let counts = [
        usage.recentRequests, usage.recentRejections, usage.requestsInFlight, usage.watches,
        usage.connections,
      ]
      table.add(
        ["\(usage.id)"] + counts.map { NumberFormat.grouped($0) }
          + [NumberFormat.bytes(usage.bufferedBytes)])
    }
    return table
  }

  private func json(_ storage: [UInt8], _ clients: [ClientUsage]) -> String {
    var json = JSONWriter()
    json.beginObject()
    json.name("storage")
    json.value(document: storage)
    json.name("clients")
    json.beginArray()
    for client in clients {
      json.beginObject()
      switch client.id {
      case .user(let name): json.member("user", name)
      case .address(let address): json.member("address", address)
      }
      for (name, path) in ClientUsage.fields { json.member(name, client[keyPath: path]) }
      json.endObject()
    }
    json.endArray()
    json.endObject()
    return String(decoding: json.bytes, as: UTF8.self)
  }
}

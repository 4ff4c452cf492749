import ClientProtocol
import TestTraits
import Testing

@testable import KeyValueClient

@Suite("Another cluster, read over etcd's API", .serialized, .realTime)
struct EtcdGatewayClientTests {
  @Test("a page is decoded with numbers as strings and zero fields omitted")
  func page() async throws {
    let server = try await ScriptedServer.start { _, _ in
      .ok(
        #"{"header":{"cluster_id":"14","revision":"9","raft_term":"2"},"kvs":[{"key":"YQ==","#
          + #""mod_revision":"5","value":"Yg==","lease":"7587848943239472644"},{"key":"Yw=="}],"#
          + #""more":true,"count":"3"}"#)
    }
    let page = try await EtcdGatewayClient(server.endpoint, deadline: .seconds(5))
      .page(from: [0], at: 0, limit: 2)
    #expect(server.requestLines == ["POST /v3/kv/range"])
    #expect(page.revision == 9 && page.more)
    #expect(page.items.map(\.key) == [[97], [99]])
    #expect(page.items.map(\.value) == [[98], []])
    #expect(page.items.map(\.lease) == [7_587_848_943_239_472_644, 0])
  }

  @Test("an expired lease has no TTL")
  func leases() async throws {
    let server = try await ScriptedServer.start { number, _ in
      .ok(number == 0 ? #"{"ID":"5","TTL":"3","grantedTTL":"10"}"# : #"{"ID":"5","TTL":"-1"}"#)
    }
    let source = EtcdGatewayClient(server.endpoint, deadline: .seconds(5))
    #expect(try await source.lease(LeaseID(5))?.seconds == 10)
    #expect(try await source.lease(LeaseID(5)) == nil)
  }

  @Test("an overdue lease exists until etcd revokes it")
  func overdueLease() async throws {
    let server = try await ScriptedServer.start { _, _ in
      .ok(#"{"ID":"5","TTL":"-1","grantedTTL":"10"}"#)
    }
    #expect(
      try await EtcdGatewayClient(server.endpoint, deadline: .seconds(5)).lease(LeaseID(5))?.seconds
        == 10)
  }

  @Test("a renewal that etcd responds to only in part is sent again")
  func partialRenewal() async throws {
    let first = #"{"result":{"ID":"5","TTL":"9"}}"# + "\n"
    let server = try await ScriptedServer.start { number, _ in
      .ok(number == 0 ? first : first + #"{"result":{"ID":"6"}}"#)
    }
    let etcd = EtcdGatewayClient(server.endpoint, deadline: .seconds(5))
    #expect(try await etcd.renewLeases([LeaseID(5), LeaseID(6)]) == [LeaseID(6)])
  }

  @Test("a response that is not etcd's is an error, not an empty store or a missing lease")
  func incompleteResponses() async throws {
    let server = try await ScriptedServer.start { _, _ in .ok("{}") }
    let source = EtcdGatewayClient(server.endpoint, deadline: .seconds(5))
    await #expect(throws: ClientError.self) { try await source.page(from: [0], at: 0, limit: 1) }
    await #expect(throws: ClientError.self) { try await source.lease(LeaseID(5)) }
    await #expect(throws: ClientError.self) { try await source.leases() }
  }

  @Test("etcd's error message reaches the caller, and a compaction has its own code")
  func errors() async throws {
    let message = "etcdserver: mvcc: required revision has been compacted"
    let server = try await ScriptedServer.start { _, _ in
      .reply(400, #"{"error":"\#(message)","code":11,"message":"\#(message)"}"#, headers: [])
    }
    let error = await #expect(throws: ClientError.self) {
      try await EtcdGatewayClient(server.endpoint, deadline: .seconds(5)).page(
        from: [0], at: 2, limit: 1)
    }
    #expect(error?.code == .compacted && error?.message.hasSuffix(message) == true)
  }

  @Test("a negative lease id is kept, and a revision counts only with its last fragment")
  func fragments() async throws {
    let event = #"{"kv":{"key":"YQ==","mod_revision":"11","lease":"-5"}}"#
    let text = [#","fragment":true"#, ""].map { #"{"result":{"events":[\#(event)]\#($0)}}\#n"# }
      .joined()
    let server = try await ScriptedServer.start { _, _ in
      .raw("HTTP/1.1 200 OK\r\nContent-Length: \(text.utf8.count)\r\n\r\n\(text)")
    }
    let changes = try await EtcdGatewayClient(server.endpoint, deadline: .seconds(5)).changes(
      after: 9)
    let first = try await changes.next()
    guard case .put(let item)? = first.changes.first else { return #expect(Bool(false)) }
    #expect(first.revision == 10 && item.lease == UInt64(bitPattern: -5))
    #expect(try await changes.next().revision == 11)
  }

  @Test("changes arrive in order until compaction cancels the watch")
  func changes() async throws {
    let lines = [
      #"{"result":{"header":{"revision":"9"},"created":true}}"#,
      #"{"result":{"header":{"revision":"15"},"events":[{"kv":{"key":"YQ==","value":"Yg=="}},"#
        + #"{"type":"DELETE","kv":{"key":"Yw==","mod_revision":"11"}}]}}"#,
      #"{"result":{"header":{},"canceled":true,"compact_revision":"20"}}"#,
    ]
    let text = lines.map { $0 + "\n" }.joined()
    let server = try await ScriptedServer.start { _, _ in
      .raw("HTTP/1.1 200 OK\r\nContent-Length: \(text.utf8.count)\r\n\r\n\(text)")
    }
    let changes = try await EtcdGatewayClient(server.endpoint, deadline: .seconds(5)).changes(
      after: 9)
    #expect(server.requestLines == ["POST /v3/watch"])
    #expect(try await changes.next().revision == 0)
    let batch = try await changes.next()
    #expect(batch.revision == 11 && batch.changes.count == 2)
    guard case .put(let item)? = batch.changes.first, case .delete(let key)? = batch.changes.last
    else { return #expect(Bool(false), "\(batch.changes)") }
    #expect(item.key == [97] && item.value == [98] && key == [99])
    #expect(
      await failure { () async throws(ClientError) in try await changes.next() }?.code == .compacted
    )
  }
}

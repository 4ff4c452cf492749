import BinaryCodec
import ClientProtocol
import ClientServices
import Testing

@testable import HTTPAPI

/// Responds with the pieces that the test gives it.
private final class FakeDocuments: DocumentAPI, DocumentSource {
  private var pieces: [DocumentPiece]
  let goesOn = false

  init(_ pieces: [DocumentPiece]) { self.pieces = pieces }

  func answer(_: String, _: Bytes, _: Credential?) -> (any DocumentSource)? { self }
  func describe(_: DocumentSubject) -> (status: Int, document: Bytes) { (200, []) }
  func next(_ take: @escaping (DocumentPiece) -> Void) { take(pieces.removeFirst()) }
  func stop() {}
}

@Suite("Responses of /v3")
struct DocumentTests {
  @Test(
    "a document beyond the limit of unsent bytes is written in parts, so the client is not cut off",
    arguments: [true, false])
  func longDocument(isStream: Bool) throws {
    var limits = Limits()
    limits.unsentBytes = 1000
    let talk = try Conversation(FakeNode(), limits)
    let document = [UInt8](repeating: UInt8(ascii: "#"), count: 2750)[...]
    let documents = FakeDocuments(
      isStream ? [.line(document), .end([])] : [.whole(status: 200, document)])
    talk.server.documents = documents
    try talk.request("POST", "/v3/kv/txn", body: Array("{}".utf8))
    let writes = try talk.writes()
    #expect(writes.allSatisfy { $0.count <= limits.unsentBytes })
    #expect(writes.joined().count { $0 == UInt8(ascii: "#") } == document.count)
    #expect(talk.isOpen)
    withExtendedLifetime(documents) {}
  }
}

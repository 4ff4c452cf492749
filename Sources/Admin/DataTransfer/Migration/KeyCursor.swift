internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient

/// Iterates over a range of keys. Each page is read at the cluster's current revision.
struct KeyCursor {
  private let cluster: EtcdGatewayClient
  /// The start of the next page, or nil after the last one.
  private var start: Bytes?
  private let end: Bytes?
  private var size: AdaptivePageSize
  private var items: ArraySlice<EtcdGatewayClient.KeyValuePair> = []

  init(
    _ cluster: EtcdGatewayClient, from start: Bytes, to end: Bytes? = nil,
    size: AdaptivePageSize = AdaptivePageSize()
  ) {
    self.cluster = cluster
    self.start = start
    self.end = end
    self.size = size
  }

  mutating func next() async throws -> EtcdGatewayClient.KeyValuePair? {
    if items.isEmpty, let from = start {
      let page = try await cluster.page(from: from, to: end, at: 0, &size)
      items = page.items[...]
      start = page.more ? page.items.last.map { $0.key + [0] } : nil
    }
    return items.popFirst()
  }
}

extension EtcdGatewayClient {
  func page(
    from start: Bytes, to end: Bytes? = nil, at revision: UInt64, _ size: inout AdaptivePageSize
  ) async throws(ClientError) -> KeyValuePage {
    while true {
      do throws(ClientError) {
        let page = try await page(from: start, to: end, at: revision, limit: size.keys)
        let bytes = page.items.reduce(0) { $0 + $1.key.count + $1.value.count }
        size.received(keys: page.items.count, bytes: bytes)
        return page
      } catch {
        // Retry with a smaller page. Besides `tooLarge`, an oversized page can also cause a timeout
        // or a closed connection.
        guard [.tooLarge, .timeout, .connectionLost].contains(error.code), size.shrink() else {
          throw error
        }
      }
    }
  }
}

/// A queue for millions of elements that avoids latency spikes proportional to its size.
///
/// An array copies all elements when it grows and frees removed elements all at once. This queue
/// grows by adding a chunk. Chunks removed from the front stay allocated until the owner frees them
/// incrementally with `letGo`.
///
/// The methods are inlinable because every log entry and every superseded version of a key passes
/// through such a queue.
@frozen public struct ChunkedQueue<Element> {
  // Every chunk holds `chunkCount` elements, except that the last may hold fewer. No chunk is
  // empty.
  @usableFromInline var chunks: [[Element]] = []
  // The number of already removed elements at the start of the first chunk. Less than `chunkCount`.
  @usableFromInline var head = 0
  @usableFromInline var retiredChunks: [[Element]] = []

  @inlinable public init() {}

  @inlinable public init(_ elements: some Sequence<Element>) {
    for element in elements { append(element) }
  }

  /// The number of elements per chunk. Freeing a chunk takes about 30 µs, and a million elements
  /// need 2,000 chunks.
  @inlinable public static var chunkCount: Int { 512 }

  @inlinable public var count: Int {
    guard let last = chunks.last else { return 0 }
    return (chunks.count - 1) * Self.chunkCount + last.count - head
  }

  @inlinable public var isEmpty: Bool { chunks.isEmpty }
  @inlinable public var first: Element? { chunks.first?[head] }
  @inlinable public var last: Element? { chunks.last?.last }

  /// The element at `offset` from the front. The offset must be in bounds.
  @inlinable public subscript(offset: Int) -> Element {
    get {
      let index = head + offset
      return chunks[index / Self.chunkCount][index % Self.chunkCount]
    }
    _modify {
      let index = head + offset
      yield &chunks[index / Self.chunkCount][index % Self.chunkCount]
    }
  }

  /// Appends an element in constant time, without moving existing elements.
  @inlinable public mutating func append(_ element: Element) {
    if chunks.last.map({ $0.count == Self.chunkCount }) ?? true {
      var chunk: [Element] = []
      chunk.reserveCapacity(Self.chunkCount)
      chunks.append(chunk)
    }
    chunks[chunks.count - 1].append(element)
  }

  /// Removes the first `count` elements. Their memory is not freed until `letGo` is called.
  @inlinable public mutating func removeFirst(_ count: Int = 1) {
    precondition(count <= self.count, "ChunkedQueue: \(count) of \(self.count) shall go")
    head += count
    let consumedChunks = head / Self.chunkCount
    // Check separately whether all elements were removed, because `consumedChunks` does not count a
    // partly filled last chunk.
    let isEmpty = head == (chunks.count - 1) * Self.chunkCount + (chunks.last?.count ?? 0)
    if isEmpty || consumedChunks > 0 {
      let retiredCount = isEmpty ? chunks.count : consumedChunks
      retiredChunks.append(contentsOf: chunks[..<retiredCount])
      chunks.removeFirst(retiredCount)
      head = isEmpty ? 0 : head % Self.chunkCount
    }
  }

  /// Keeps the first `count` elements and frees the others now.
  @inlinable public mutating func truncate(to count: Int) {
    precondition(count <= self.count, "ChunkedQueue: \(count) of \(self.count) shall stay")
    guard count > 0 else {
      chunks = []
      head = 0
      return
    }
    let end = head + count
    let keptChunks = (end + Self.chunkCount - 1) / Self.chunkCount
    chunks.removeLast(chunks.count - keptChunks)
    chunks[keptChunks - 1].removeLast(
      chunks[keptChunks - 1].count - (end - (keptChunks - 1) * Self.chunkCount))
  }

  /// The number of removed elements that have not been freed yet.
  @inlinable public var waiting: Int { retiredChunks.reduce(0) { $0 + $1.count } }

  /// Frees the memory of at most `count` previously removed elements.
  @inlinable public mutating func letGo(_ count: Int) {
    var remaining = count
    while remaining > 0, let chunkSize = retiredChunks.last?.count {
      let batchSize = Swift.min(remaining, chunkSize)
      retiredChunks[retiredChunks.count - 1].removeLast(batchSize)
      if batchSize == chunkSize { retiredChunks.removeLast() }
      remaining -= batchSize
    }
  }
}

extension ChunkedQueue: Sendable where Element: Sendable {}

extension ChunkedQueue: Sequence {
  @inlinable public func makeIterator() -> AnyIterator<Element> {
    var offset = 0
    let (queue, end) = (self, count)
    return AnyIterator {
      guard offset < end else { return nil }
      defer { offset += 1 }
      return queue[offset]
    }
  }
}

// Equality compares elements and ignores chunk boundaries.
extension ChunkedQueue: Equatable where Element: Equatable {
  @inlinable public static func == (a: Self, b: Self) -> Bool { a.elementsEqual(b) }
}

extension ChunkedQueue: Hashable where Element: Hashable {
  @inlinable public func hash(into hasher: inout Hasher) {
    hasher.combine(count)
    for element in self { hasher.combine(element) }
  }
}

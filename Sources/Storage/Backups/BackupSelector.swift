package import RaftTypes

/// Selects one cluster's files in a backup directory, by the `CLUSTER.EPOCH` field of their names.
package struct BackupSelector: Hashable, Sendable, CustomStringConvertible {
  private let number: UInt64
  /// The recovery epoch to select, as encoded in file names, or nil to select all epochs.
  private let epochWord: UInt64?

  /// Parses `CLUSTER` or `CLUSTER.EPOCH`.
  package init?(_ text: String) {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    guard (1...2).contains(parts.count), let number = UInt64(parts[0], radix: 16) else {
      return nil
    }
    self.number = number
    epochWord = parts.count == 2 ? UInt64(parts[1]) : nil
    guard parts.count == 1 || epochWord != nil else { return nil }
  }

  private init(_ cluster: ClusterID, allEpochs: Bool) {
    (number, epochWord) = (cluster.number, allEpochs ? nil : cluster.epochWord)
  }

  /// Returns one selector per independent cluster history. Each disaster recovery starts a new
  /// generation of a cluster, called a recovery epoch. These epochs count as one history, unless
  /// two separate recoveries produced the same epoch number.
  package static func histories(of clusters: [ClusterID]) -> [BackupSelector] {
    var distinct: [ClusterID] = []
    for cluster in clusters where !distinct.contains(cluster) { distinct.append(cluster) }
    var selectors: [BackupSelector] = []
    for cluster in distinct {
      let epochs = distinct.filter { $0.number == cluster.number }.map(\.epoch).sorted()
      let isForked = zip(epochs, epochs.dropFirst()).contains { $0 == $1 }
      let selector = BackupSelector(cluster, allEpochs: !isForked)
      if !selectors.contains(selector) { selectors.append(selector) }
    }
    return selectors
  }

  /// Returns the selected cluster's files. An epoch that matches no file name exactly is taken as a
  /// plain epoch number, as status shows it, and selects all recoveries with that number.
  func select(_ files: [BackupFile]) -> [BackupFile] {
    let own = files.filter { $0.cluster.number == number }
    guard let epochWord else { return own }
    let exact = own.filter { $0.cluster.epochWord == epochWord }
    return exact.isEmpty ? own.filter { $0.cluster.epoch == epochWord } : exact
  }

  package var description: String {
    String(number, radix: 16) + (epochWord.map { ".\($0)" } ?? "")
  }
}

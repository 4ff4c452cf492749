internal import AddressDefinition
package import AdminSupport
internal import ClientProtocol
internal import NetworkTypes

/// A keepalived.conf as a file for `kvctl apply`, and notes on all that does not carry over.
package struct KeepalivedTranslation {
  typealias Statement = KeepalivedStatement

  package private(set) var notes: [KeepalivedNote] = []
  private var definitions: [ServiceAddressDefinition] = []
  /// The balancers that no address has taken yet.
  private var servers: [KeepalivedVirtualServer]
  private var taken = Set<String>()
  /// The top-level blocks by their first two words, such as `vrrp_script` and its name.
  private let blocks: [[String]: Statement]
  private let checks: KeepalivedChecks

  /// - Parameter configID: selects the lines that start with `@`, as keepalived's option does.
  package init(_ path: String, files: KeepalivedFiles = .local, configID: String? = nil)
    throws(CommandFailure)
  {
    let parser = try KeepalivedParser(path, files: files, configID: configID)
    let root = parser.root
    blocks = Dictionary(root.children.map { (Array($0.words.prefix(2)), $0) }) { first, _ in first }
    checks = KeepalivedChecks(blocks: blocks)
    servers = KeepalivedVirtualServer.all(in: root, blocks: blocks)
    _ = root.entries("global_defs")
    var grouped = Set<Int>()
    for group in root.all("vrrp_sync_group") {
      let instances = group.entries("group").flatMap { entry in
        entry.words.indices.compactMap { index -> Statement? in
          let instance = blocks[["vrrp_instance", entry.use(index) ?? ""]]
          if let instance, grouped.insert(instance.order).inserted { return instance }
          entry.note("there is no such vrrp_instance, or it is already in a group", .untranslated)
          return nil
        }
      }
      add(instances, named: group)
    }
    for instance in root.all("vrrp_instance") where !grouped.contains(instance.order) {
      add([instance], named: instance)
    }
    while let server = servers.first {
      finish(ServiceAddressDefinition(server.address), from: [])
      guard definitions.last?.address == server.address else { continue }
      server.block.note("no vrrp_instance has \(server.address); Quoin will hold it on one node")
    }
    var seen = Set<KeepalivedNote>()
    notes = (root.children + parser.omitted).flatMap { $0.finish() }.sorted { $0.order < $1.order }
      .map(\.note).filter { seen.insert($0).inserted }
  }

  package var isEmpty: Bool { definitions.isEmpty }

  /// Empty without addresses, because `addresses: []` would let `--prune` remove all of them.
  private var sections: [ManifestNode.Member] {
    isEmpty ? [] : [("addresses", ManifestNode(.list(definitions.map(\.node))))]
  }

  package var yamlLines: [String] { isEmpty ? [] : ManifestNode(.mapping(sections)).yamlLines }

  /// Also a file for `apply`, which ignores keys that start with `x-`.
  package var json: String {
    let list = notes.map { note in
      ManifestNode(
        .mapping([
          ("file", ManifestNode(note.file)),
          ("line", ManifestNode(.literal("\(note.lines.lowerBound)"))),
          ("last_line", ManifestNode(.literal("\(note.lines.upperBound)"))),
          ("kind", ManifestNode(note.kind.rawValue)), ("keyword", ManifestNode(note.keyword)),
          ("reason", ManifestNode(note.reason)),
        ]))
    }
    return ManifestNode(.mapping(sections + [("x-notes", ManifestNode(.list(list)))])).json
  }

  /// Translates instances that fail over together.
  private mutating func add(_ instances: [Statement], named block: Statement) {
    let all = addresses(of: instances)
    // Balancers listen only on the primary address.
    let balanced = all.filter { one in servers.contains { $0.address == one.address } }
    guard let primary = balanced.first ?? all.first else {
      return block.reject("it has no virtual_ipaddress that could be translated")
    }
    var definition = ServiceAddressDefinition(primary.address)
    // VRRP needs no quorum.
    definition.quorum = .optional
    let name = (block.use(1) ?? "").map { ServiceAddress.isName("a\($0)") ? $0 : "_" }
    definition.attempt(block) { $0.name = String(name) }
    for source in instances.contains(where: { $0 === block }) ? instances : [block] + instances {
      source.use(1)
      checks.add(trackedBy: source, to: &definition)
      source.setting("nopreempt")?.use(0)
      guard let delay = source.setting("preempt_delay") else { continue }
      guard source.setting("nopreempt") == nil, definition.failback == nil else {
        delay.skip("nopreempt or another instance of the group overrides it", .unneeded)
        continue
      }
      guard let time = delay.seconds else { continue }
      definition.attempt(delay) { try $0.set("failback", text: time) }
    }
    let shared = definition
    for one in all where one.address != primary.address {
      if balanced.contains(where: { $0.address == one.address }) { continue }
      definition.attempt(one.entry) { $0.group.append(one.address) }
      guard let device = one.device, device.words != primary.device?.words else { continue }
      device.note("\(one.address) goes on the interface whose subnet contains it")
    }
    for (index, one) in ([primary] + balanced.dropFirst()).enumerated() {
      if index > 0 {
        definition = shared
        definition.address = one.address
        one.entry.note("\(one.address) has its own balancers, so it moves independently")
      }
      definition.attempt(one.device ?? one.entry) { $0.interface = one.interface }
      finish(definition, from: index == 0 ? instances : [one.entry])
    }
  }

  private typealias Address = (
    address: String, entry: Statement, device: Statement?, interface: String?
  )

  private mutating func addresses(of instances: [Statement]) -> [Address] {
    instances.flatMap { instance in
      instance.entries("virtual_ipaddress", "virtual_ipaddress_excluded").compactMap { entry in
        guard let ip = entry.use(0).flatMap(ServiceAddressDefinition.ipAddress),
          taken.count < Limits.virtualServers, taken.insert("\(ip)").inserted
        else {
          entry.skip(
            "it is not a unicast IP address off loopback, is listed twice, or is one of too many")
          return nil
        }
        if entry.keyword.contains("/"), !entry.keyword.hasSuffix("/\(8 * ip.bytes.count)") {
          entry.note("\(ip) is added without a route, so the hosts must already be on its subnet")
        }
        let setting = instance.setting("interface")
        let interface = setting?.use(1)
        guard let index = entry.words.firstIndex(of: "dev") else {
          return ("\(ip)", entry, setting, interface)
        }
        if index > 1 { entry.note("the options before dev", .untranslated) }
        return ("\(ip)", entry, entry, entry.use(index + 1))
      }
    }
  }

  private mutating func finish(_ base: ServiceAddressDefinition, from sources: [Statement]) {
    var definition = base
    let limit = Limits.entries["addresses"] ?? 0
    let own = servers.filter { $0.address == base.address }
    servers.removeAll { $0.address == base.address }
    guard definitions.count < limit else {
      for one in sources + own.map(\.block) {
        one.skip("a cluster has at most \(limit) addresses")
      }
      return
    }
    for server in own { server.add(to: &definition) }
    // An address that only a virtual_server names is pointless without its balancer.
    guard taken.contains(base.address) || !definition.balancers.isEmpty else { return }
    definitions.append((try? definition.canonical()) ?? definition)
  }
}

extension ServiceAddressDefinition {
  /// Keeps a change only if the definition stays valid, so that `apply` accepts every translation.
  @discardableResult
  mutating func attempt(_ source: KeepalivedStatement, _ change: (inout Self) throws -> Void)
    -> Bool
  {
    var copy = self
    do {
      try change(&copy)
      _ = try copy.stored()
    } catch {
      source.note((error as? DefinitionError)?.message ?? "\(error)", .untranslated)
      return false
    }
    self = copy
    return true
  }
}

extension KeepalivedStatement {
  /// The value as a duration. keepalived's times are in seconds, and may have a fraction.
  var seconds: String? {
    let text = use(1) ?? ""
    let milliseconds = Double(text).flatMap { UInt32(exactly: ($0 * 1000).rounded()) }
    if milliseconds == nil { note("it is not a number of seconds without a unit", .untranslated) }
    return milliseconds.map { "\($0)ms" }
  }
}

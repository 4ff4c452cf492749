internal import AddressDefinition
internal import ClientProtocol
internal import NetworkTypes

/// One address and port of a `virtual_server`, which becomes a balancer.
struct KeepalivedVirtualServer {
  private typealias Balancer = ServiceAddressDefinition.Balancer

  private static let noCheck = [["backend_check", "none"]]

  let address: String
  let block: KeepalivedStatement
  private let port: UInt16

  static func all(in root: KeepalivedStatement, blocks: [[String]: KeepalivedStatement]) -> [Self] {
    var all: [Self] = []
    for block in root.all("virtual_server") {
      let group =
        block.use(1) == "group" ? blocks[["virtual_server_group", block.use(2) ?? ""]] : nil
      group?.use(1)
      guard all.count + (group?.children.count ?? 1) <= Limits.virtualServers else {
        block.skip("a cluster has at most \(Limits.virtualServers) balancers")
        continue
      }
      let count = all.count
      for (line, index) in group?.children.map({ ($0, 0) }) ?? [(block, 1)] {
        guard let ip = line.use(index).flatMap(ServiceAddressDefinition.ipAddress),
          !line.words[index].contains("/"), let port = line.use(index + 1).flatMap({ UInt16($0) }),
          port > 0
        else {
          line.skip(
            "a balancer needs one port and one IP address off loopback; no range or firewall mark"
          )
          continue
        }
        all.append(Self(address: "\(ip)", block: block, port: port))
      }
      if group != nil, all.count == count { block.skip("its group has no usable address") }
    }
    return all
  }

  func add(to definition: inout ServiceAddressDefinition) {
    let method = block.setting("lb_kind", "lvs_method")?.use(1) ?? "NAT"
    let transport = Balancer.Transport(
      rawValue: block.setting("protocol")?.use(1)?.lowercased() ?? "tcp")
    guard ["NAT", "DR"].contains(method), let transport else {
      return block.skip("a balancer forwards only TCP and UDP, by NAT or direct routing")
    }
    if block.setting("protocol") == nil {
      block.note("without a protocol it becomes TCP, but some versions of keepalived assume UDP")
    }
    var balancer = Balancer(port: port, transport: transport)
    balancer.mode = method == "DR" ? .direct : .nat
    // The prefix keeps the balancer valid until it has a backend.
    balancer.backendPrefix = "/"
    var draft = ServiceAddressDefinition(address)
    draft.balancers = [balancer]
    var check: [[String]]?
    for server in block.all("real_server") {
      guard draft.balancers[0].backends.count < LoadBalancerConfig.maxBackends else {
        server.skip("a balancer has at most \(LoadBalancerConfig.maxBackends) backends")
        continue
      }
      let target = endpoint(server, method)
      let backend = target + "=" + (server.setting("weight")?.use(1) ?? "1")
      guard draft.attempt(server, { $0.balancers[0].backends.append(backend) }) else { continue }
      let own = checkSettings(
        of: server, backendPort: String(target.split(separator: ":").last ?? ""))
      if let check, check != own { server.note("all backends get the first check that is given") }
      if check == nil || check == Self.noCheck { check = own }
    }
    guard let check else { return block.reject("it has no real_server that could be translated") }
    for pair in check { draft.attempt(block) { try $0.balancers[0].set(pair[0], text: pair[1]) } }
    if let sorry = block.setting("sorry_server") {
      draft.attempt(sorry) { $0.balancers[0].fallback = endpoint(sorry, method) }
    }
    balancer = draft.balancers[0]
    balancer.backendPrefix = nil
    if let scheduler = block.setting("lb_algo", "lvs_sched"),
      ["sh", "mh"].contains(scheduler.words.last)
    {
      scheduler.use(1)
      balancer.affinity = .client
    }
    if let persistence = block.setting("persistence_timeout"), persistence.use(1) != "0" {
      persistence.note("a client's address selects its backend, without a time limit")
      balancer.affinity = .client
    }
    guard definition.attempt(block, { $0.balancers.append(balancer) }), method == "NAT" else {
      return
    }
    block.note("backends see the holder's address, not the client's; set source to keep it fixed")
  }

  /// Direct routing ignores a real server's port.
  private func endpoint(_ server: KeepalivedStatement, _ method: String) -> String {
    let (host, own) = (server.use(1) ?? "", server.use(2) ?? "0")
    let isOwn = own != "0" && own != "\(port)"
    if isOwn, method == "DR" { server.note("direct routing keeps the client's port, \(port)") }
    return (host.contains(":") ? "[\(host)]" : host) + ":"
      + (isOwn && method != "DR" ? own : "\(port)")
  }

  /// Pairs of a balancer's field and its value. Unset times get Quoin's shorter defaults.
  private func checkSettings(of server: KeepalivedStatement, backendPort: String) -> [[String]] {
    guard let checker = server.all("TCP_CHECK", "HTTP_GET", "SSL_GET").first else {
      let isChecked = server.children.contains { $0.keyword.hasSuffix("_CHECK") }
      return isChecked ? [] : Self.noCheck
    }
    checker.use(0)
    let url = checker.all("url").first
    url?.use(0)
    func inherited(_ keyword: String) -> KeepalivedStatement? {
      let found = [url, checker, server, block].compactMap { $0?.setting(keyword) }
      for overridden in found { overridden.use(1) }
      return found.first
    }
    let isHTTP = checker.keyword != "TCP_CHECK"
    let retries = (inherited("retry") ?? inherited("nb_get_retry"))?.use(1)
    let checkPort: String? = checker.setting("connect_port")?.use(1) ?? server.use(2)
    let settings: [(String, String?)] = [
      ("", isHTTP ? url?.setting("path")?.use(1) ?? "/" : "tcp"),
      ("_tls", checker.keyword == "SSL_GET" ? "true" : nil),
      ("_host", isHTTP ? inherited("virtualhost")?.use(1) : nil),
      ("_port", checkPort == "0" || checkPort == backendPort ? nil : checkPort),
      ("_interval", inherited("delay_loop")?.seconds),
      ("_timeout", inherited("connect_timeout")?.seconds),
      ("_fall", retries.map { text in UInt8(text).map { "\(Int($0) + 1)" } ?? text }),
    ]
    return settings.compactMap { suffix, value in value.map { ["backend_check" + suffix, $0] } }
  }
}

package import NetworkTypes

extension ConfigurationFile {
  /// The client endpoint at each virtual IP. Invalid settings are skipped; kvnode reports them.
  package var vipEndpoints: [HostPort] {
    guard let value = node(for: .vipAddress), self[.vipMode] != "none" else { return [] }
    let words = (value.sequence ?? [value]).compactMap(\.string)
      .flatMap { $0.split { $0 == "," || $0 == " " } }
    guard ["interface", "command"].contains(self[.vipMode]) else {
      return words.compactMap { HostPort(setting: String($0)) }
    }
    let client = self[.listenClient].flatMap(HostPort.init(setting:))
    guard let port = self[.vipPort].flatMap({ UInt16($0) }) ?? client?.port else { return [] }
    return words.compactMap { word in IPAddress(String(word.prefix { $0 != "/" })) }
      .map { HostPort(host: "\($0)", port: port) }
  }
}

internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

extension JSONWriter {
  mutating func write(_ usage: StorageUsage) {
    beginObject()
    objects("prefixes", usage.prefixes) { $0.writeMembers(of: $1) }
    name("total")
    beginObject()
    writeMembers(of: usage.total)
    endObject()
    member("approximate", usage.isApproximate)
    endObject()
  }

  mutating func write(_ clients: ArraySlice<ClientUsage>) {
    beginObject()
    objects("clients", clients) { json, client in
      switch client.id {
      case .user(let name): json.member("user", name)
      case .address(let address): json.member("address", address)
      }
      for (name, path) in ClientUsage.fields { json.member(name, client[keyPath: path]) }
    }
    endObject()
  }

  mutating func write(_ quotas: [QuotaUsage]) {
    beginObject()
    objects("quotas", quotas) { json, usage in
      json.member("prefix", data: usage.quota.prefix)
      if let size = usage.quota.size { json.member("size", size) }
      if let keys = usage.quota.keys { json.member("keys", keys) }
      json.member("warn_only", usage.quota.warnsOnly)
      json.member("used_size", usage.size)
      json.member("used_keys", usage.keys)
    }
    endObject()
  }

  private mutating func writeMembers(of row: StorageUsage.Prefix) {
    member("prefix", data: WebSession.redacted(row.prefix))
    member("keys", row.keys)
    member("bytes", row.bytes)
    member("history_bytes", row.historyBytes)
  }

  private mutating func objects<Item>(
    _ name: StaticString, _ items: some Sequence<Item>, _ write: (inout Self, Item) -> Void
  ) {
    self.name(name)
    beginArray()
    for item in items {
      beginObject()
      write(&self, item)
      endObject()
    }
    endArray()
  }
}

extension MetricsPage {
  /// Writes only the largest clients and the fullest quotas, so that the labels are bounded.
  mutating func write(_ clients: [ClientUsage], _ quotas: [QuotaUsage]) {
    func label(_ name: String, _ value: String) -> String {
      let escaped = value.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
      return "\(name)=\"\(escaped.replacing("\n", with: "\\n"))\""
    }
    let figures: [(String, String, KeyPath<ClientUsage, UInt64>)] = [
      ("requests_total", "Requests", \.requests), ("rejections_total", "Rejections", \.rejections),
      ("watches", "Watches", \.watches), ("connections", "Connections", \.connections),
      ("buffered_bytes", "Buffered bytes", \.bufferedBytes),
    ]
    for (suffix, subject, path) in figures {
      let (name, type) = (
        "quoin_client_" + suffix, suffix.hasSuffix("_total") ? "counter" : "gauge"
      )
      begin(name, "\(subject) of the busiest users and addresses.", type: type)
      for client in clients.prefix(Limits.maxUsageMetricLabels) {
        sample(name, labels: label("client", "\(client.id)"), Double(client[keyPath: path]))
      }
    }
    let name = "quoin_quota_used_ratio"
    begin(name, "The used part of the fullest quotas.", type: "gauge")
    for usage in quotas.sorted(by: { $0.fraction > $1.fraction }).prefix(
      Limits.maxUsageMetricLabels)
    {
      let prefix = String(validating: usage.quota.prefix, as: UTF8.self)
      let encoded = String(decoding: Base64.encoded(usage.quota.prefix), as: UTF8.self)
      sample(
        name, labels: prefix.map { label("prefix", $0) } ?? label("prefix_b64", encoded),
        usage.fraction)
    }
  }
}

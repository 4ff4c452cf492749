internal import BinaryCodec

/// The dashboard is these files and the same API that everybody uses. They are compiled in, so that
/// a node needs nothing beside its program.
enum DashboardFile: String, CaseIterable {
  case page = "page.html"
  case style = "page.css"
  case start = "page.js"
  case addresses = "addresses.js"
  case cluster = "cluster.js"
  case coordination = "coordination.js"
  case difference = "difference.js"
  case draw = "draw.js"
  case editor = "editor.js"
  case events = "events.js"
  case keys = "keys.js"
  case leases = "leases.js"
  case live = "live.js"
  case locks = "locks.js"
  case members = "members.js"
  case question = "question.js"
  case sessions = "sessions.js"
  case text = "text.js"
  case tree = "tree.js"
  case versions = "versions.js"

  init?(named name: Bytes) { self.init(rawValue: String(decoding: name, as: UTF8.self)) }

  var bytes: [UInt8] {
    switch self {
    case .page: PackageResources.page_html
    case .style: PackageResources.page_css
    case .start: PackageResources.page_js
    case .addresses: PackageResources.addresses_js
    case .cluster: PackageResources.cluster_js
    case .coordination: PackageResources.coordination_js
    case .difference: PackageResources.difference_js
    case .draw: PackageResources.draw_js
    case .editor: PackageResources.editor_js
    case .events: PackageResources.events_js
    case .keys: PackageResources.keys_js
    case .leases: PackageResources.leases_js
    case .live: PackageResources.live_js
    case .locks: PackageResources.locks_js
    case .members: PackageResources.members_js
    case .question: PackageResources.question_js
    case .sessions: PackageResources.sessions_js
    case .text: PackageResources.text_js
    case .tree: PackageResources.tree_js
    case .versions: PackageResources.versions_js
    }
  }

  var content: ResponseHead.Content {
    switch self {
    case .page: .page
    case .style: .style
    case .start, .addresses, .cluster, .coordination, .difference, .draw, .editor, .events, .keys,
      .leases, .live, .locks, .members, .question, .sessions, .text, .tree, .versions:
      .script
    }
  }
}

extension Response {
  mutating func show(_ file: DashboardFile) { body(file.bytes[...], file.content) }
}

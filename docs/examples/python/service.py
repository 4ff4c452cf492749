import threading

import quoin

client = quoin.Client.from_environment()
sessions = client.sessions("app/", ttl=1800)
config: dict[str, str] = {}


def follow_config() -> None:
    for event in client.watch("app/config/", existing=True):
        config[event.key] = event.text  # empty once the key is deleted


def visit(cookie: str | None) -> quoin.Session:
    session = sessions.update(cookie, lambda old: str(int(old.text) + 1))
    return session or sessions.create("1", user="ann")


threading.Thread(target=follow_config, daemon=True).start()
with client.lock("app/locks/report") as lock:
    visits = visit(visit(None).id).text
    client.put("app/report", f"{visits} visits", lock=lock)
    print(f"reported {visits} visits")

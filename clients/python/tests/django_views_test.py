"""One table of views, on Django's own session engine and on Tidemark's engines. The user must see no difference."""

import itertools
import unittest

import django
from django.conf import settings
from django.contrib import auth
from django.http import JsonResponse
from django.test import Client, override_settings
from django.urls import path
from support import Case

OWN = "django.contrib.sessions.backends.cache"
settings.configure(
    SECRET_KEY="secret", ROOT_URLCONF=__name__, ALLOWED_HOSTS=["testserver"],
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
    MIDDLEWARE=["tidemark.django.middleware", "django.contrib.sessions.middleware.SessionMiddleware"])
django.setup()
auth.user_logged_in.disconnect(dispatch_uid="update_last_login")
urlpatterns = [path("", lambda request: JsonResponse(request.META["view"](request) or {}))]


def log_in(request, user=1):
    auth.login(request, auth.get_user_model()(pk=user))


def elsewhere(change):
    """Another request changes the session, and then this request saves."""
    def event(request):
        other = type(request.session)(request.session.session_key)
        change(other)
        other.save()
        request.session["visits"] = 1
        request.session.save()

    return event


def then(*events):
    return lambda request: [event(request) for event in events]


# A view takes a list from the session in one of these ways, meets one of the events, and makes one of the changes.
TAKES = {
    "index": lambda session: session["cart"],
    "setdefault": lambda session: session.setdefault("cart", []),
    "items": lambda session: dict(session.items())["cart"],
    "nested": lambda session: session.get("lists")["wishes"],
    "new": lambda session: session.setdefault("new", ["ink"]),
}
EVENTS = {
    "nothing": then(),
    "login": log_in,
    "login of another user": then(log_in, lambda request: log_in(request, 2)),
    "two new ids": then(*[lambda request: request.session.cycle_key()] * 2),
    "save": lambda request: request.session.save(),
    "logout": auth.logout,
    "clear": lambda request: request.session.clear(),
    "removal after a login": then(log_in, lambda request: request.session.pop("cart")),
    "assignment after a login": then(log_in, lambda request: request.session.update({"cart": ["cup"]})),
    "another entry is saved": elsewhere(lambda other: other.update({"theme": "dark"})),
}
# Unlike Django, Tidemark keeps these changes of another request, unless the view changes the same entry.
RIVALS = {
    "the entry is changed": elsewhere(lambda other: other.update({"cart": ["cup"]})),
    "the entry is removed": elsewhere(lambda other: other.pop("cart")),
}
RIVALS |= {f"{name}, and a logout": then(event, auth.logout) for name, event in RIVALS.items()}


def append(session, items):
    items.append("pen")
    session.modified = True


def append_twice(session, items):
    append(session, items)
    session.save()
    append(session, items)


def contents(request):
    return {name: request.session.get(name) for name in ("cart", "lists", "new", "visits", auth.SESSION_KEY)}


class Views(Case):
    def outcome(self, engine, step, take, event, change):
        """Returns what the next request sees."""
        def view(request):
            items = take(request.session)
            event(request)
            change(request.session, items)

        with override_settings(SESSION_ENGINE=engine, TIDEMARK_SESSION_MOVE={"from": OWN, "step": step}):
            browser = Client()
            browser.get("/", view=lambda request: request.session.update({"cart": ["tea"], "lists": {"wishes": []}}))
            browser.post("/", view=view)
            return browser.get("/", view=contents).json()

    def test_a_view_has_the_same_effect_on_each_engine(self):
        self.enterContext(override_settings(TIDEMARK={"endpoints": self.cluster.endpoints, "timeout": 100}))
        views = [*itertools.product(TAKES, EVENTS, [append]), *itertools.product(["index"], EVENTS, [append_twice]),
                 *itertools.product(["index"], RIVALS, [append, append_twice])]
        for take, event, change in views:
            view = TAKES[take], (EVENTS | RIVALS)[event], change
            expected = self.outcome(OWN, 0, *view)
            for engine, step in ("tidemark.django", 0), ("tidemark.django_move", 1), ("tidemark.django_move", 2):
                with self.subTest(take=take, event=event, change=change.__name__, engine=engine, step=step):
                    self.assertEqual(self.outcome(engine, step, *view), expected)

    def test_a_list_that_the_view_only_holds_does_not_undo_the_change_of_another_request(self):
        self.enterContext(override_settings(TIDEMARK={"endpoints": self.cluster.endpoints, "timeout": 100}))
        for engine, step in ("tidemark.django", 0), ("tidemark.django_move", 1):
            seen = self.outcome(engine, step, TAKES["index"], RIVALS["the entry is changed"],
                                lambda session, _: session.update({"new": 1}))
            self.assertEqual(seen["cart"], ["cup"])


if __name__ == "__main__":
    unittest.main()

"""Django's middleware and session store."""

import asyncio
import time
import unittest
import unittest.mock

import django
import tidemark
import tidemark.django
from django.conf import settings
from django.contrib.sessions.backends.base import CreateError, UpdateError
from django.core.exceptions import ImproperlyConfigured
from django.http import HttpResponse
from django.test import AsyncClient, Client, override_settings
from django.urls import path
from support import HOUR, Case, problem
from tidemark._cookie import Cookie
from tidemark.django import SessionStore

MIDDLEWARE = ["tidemark.django.middleware", "django.contrib.sessions.middleware.SessionMiddleware"]
settings.configure(SECRET_KEY="secret", ROOT_URLCONF=__name__, ALLOWED_HOSTS=["testserver"], MIDDLEWARE=MIDDLEWARE,
                   SESSION_ENGINE="tidemark.django", SESSION_COOKIE_AGE=1000, SESSION_SAVE_EVERY_REQUEST=True)
django.setup()


def view(request):
    request.session.update(request.GET.dict())
    return HttpResponse(request.session.get("user", "nobody"))


async def async_view(_):
    return HttpResponse((await tidemark.django.async_client().put("async", 1)).mod_index)


urlpatterns = [path("", view), path("async", async_view)]


class Django(Case):
    def setUp(self):
        super().setUp()
        self.faults = self.proxy()
        self.enterContext(override_settings(
            TIDEMARK={"endpoints": self.faults.endpoint, "timeout": 100}, TIDEMARK_SESSION_PREFIX=self.prefix))

    def later(self, seconds):
        return unittest.mock.patch("time.time", return_value=time.time() + seconds)

    def two_requests(self):
        """Both have loaded the same session."""
        first = SessionStore()
        first.update({"user": "ada", "theme": "dark"})
        first.save()
        both = SessionStore(first.session_key), SessionStore(first.session_key)
        self.assertEqual([one["user"] for one in both], ["ada", "ada"])
        return both

    def test_the_cookie_covers_the_login(self):
        browser = Client()
        cookie = browser.get("/?user=ada").cookies["tidemark"]
        stored, = self.db.scan(self.prefix)
        self.assertEqual(int(cookie.value.split(":")[1]), stored.mod_index)
        self.assertTrue(cookie["httponly"] and 900 < stored.ttl <= 1000)
        self.assertNotIn(browser.cookies["sessionid"].value, stored.key)
        self.assertEqual(browser.get("/").content, b"ada")
        self.assertEqual(self.faults.seen[-1].headers["Tidemark-Session"], cookie.value.partition(".")[0])

    def test_with_asgi(self):
        response = asyncio.run(AsyncClient().get("/async"))
        self.assertEqual(response.cookies["tidemark"].value.split(":")[1], response.content.decode())
        response = asyncio.run(AsyncClient().get("/?user=ada"))
        self.assertEqual(int(response.cookies["tidemark"].value.split(":")[1]),
                         next(self.db.scan(self.prefix)).mod_index)

    def test_a_page_view_renews_only_after_a_tenth_and_sets_no_cookie(self):
        browser = Client()
        browser.get("/?user=ada")
        for seconds, writes in (0, 0), (50, 0), (101, 1), (150, 0), (1090, 1):
            self.faults.seen.clear()
            with self.later(seconds):
                response = browser.get("/")
            self.assertEqual((response.content, "tidemark" in response.cookies), (b"ada", False))
            self.assertEqual([match[0] for match in self.faults.headers("PUT", "If-Match")], ['"'] * writes)
        with self.later(2200):
            self.assertEqual(browser.get("/").content, b"nobody")

    def test_neither_a_late_renewal_nor_a_late_save_undoes_a_logout(self):
        late, logout = self.two_requests()
        logout.flush()
        with self.later(500):
            late.save()
        late["theme"] = "light"
        self.assertRaises(UpdateError, late.save)
        blind = SessionStore(late.session_key)
        blind.clear()
        self.assertRaises(UpdateError, blind.save)
        self.assertEqual(self.db.count(self.prefix), 0)

    def test_a_late_save_adds_only_its_own_changes(self):
        late, logout = self.two_requests()
        del logout["user"]
        logout["seen"] = True
        logout.save()
        with self.later(500):
            late.save()
        late["cart"] = [1]
        del late["theme"]
        late.save()
        self.assertEqual(dict(SessionStore(late.session_key).items()), {"seen": True, "cart": [1]})

    def test_a_cookie_that_an_overlapping_write_has_moved_back_does_not_lose_the_login(self):
        browser, earlier = Client(), tidemark.Session()
        self.db.put("overlapping", 1, session=earlier)
        self.hold_n3()
        browser.get("/?user=ada")
        browser.cookies["tidemark"] = Cookie("secret").value(earlier)
        with override_settings(TIDEMARK={"endpoints": self.cluster.endpoints[::-1], "max_staleness": HOUR}):
            self.assertEqual(browser.get("/").content, b"ada")

    def test_loading_a_session_leaves_the_token_within_reach_of_a_mirror(self):
        with tidemark.session() as user:
            one, _ = self.two_requests()
            token = user.token
            self.db.put("elsewhere", 1, session=tidemark.Session())
            self.cluster.settle()
            self.assertEqual((SessionStore(one.session_key)["user"], user.token), ("ada", token))

    def test_a_page_view_outlives_a_renewal_that_fails(self):
        browser = Client()
        browser.get("/?user=ada")
        self.faults.script("PUT", problem(403, 10, "access_denied"))
        self.enterContext(unittest.mock.patch.object(SessionStore, "_renews_from", 0, create=True))
        with self.later(200), self.assertLogs("tidemark"):
            self.assertEqual([browser.get("/").content for _ in range(2)], [b"ada", b"ada"])
        self.assertEqual(len(self.faults.headers("PUT", "Host")), 2)  # the second view does not wait for another

    def test_keys(self):
        one, other = self.two_requests()
        old = one.session_key
        self.assertRaises(CreateError, other.save, must_create=True)
        one.cycle_key()
        self.assertEqual((one.exists(old), SessionStore(one.session_key)["user"]), (False, "ada"))
        chosen = SessionStore("chosen by an attacker/../é" * 9000)
        chosen["user"] = "eve"
        chosen.save()
        self.assertEqual(len(chosen.session_key), 32)
        chosen.set_expiry(-1)
        chosen.save()
        self.assertFalse(chosen.exists(chosen.session_key))

    def test_a_refused_token_sends_the_signal_and_the_user_stays_logged_in(self):
        browser, lost = Client(), []
        browser.get("/?user=ada")
        browser.cookies["tidemark"] = Cookie("secret").value(tidemark.Session(self.foreign_token()))

        def receiver(request, error, **_):
            lost.append((request.path, error.reason))

        tidemark.django.history_lost.connect(receiver)
        with self.assertLogs("tidemark"):
            self.assertEqual([browser.get("/").content for _ in range(2)], [b"ada", b"ada"])
        self.assertEqual(lost, [("/", "token_other_cluster")])

    def test_the_wrong_order_of_middleware_is_refused(self):
        with override_settings(MIDDLEWARE=MIDDLEWARE[::-1]), self.assertRaisesRegex(ImproperlyConfigured, "before"):
            Client().get("/")


if __name__ == "__main__":
    unittest.main()

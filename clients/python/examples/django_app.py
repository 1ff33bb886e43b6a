"""Example of Django logins. Usage: SECRET=... django_app.py PORT ENDPOINTS [MAX_STALENESS_MS]"""

import os
import sys
from typing import Any

from django.conf import settings  # type: ignore[import]
from django.contrib import auth  # type: ignore[import]
from django.core.servers import basehttp  # type: ignore[import]
from django.core.wsgi import get_wsgi_application  # type: ignore[import]
from django.http import HttpResponse  # type: ignore[import]
from django.urls import path  # type: ignore[import]

port, endpoints, bound = [*sys.argv[1:], "1000"][:3]
settings.configure(
    TIDEMARK={"endpoints": endpoints, "max_staleness": int(bound) / 1000},
    SESSION_ENGINE="tidemark.django",
    MIDDLEWARE=[
        "tidemark.django.middleware",
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
    ],
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
    AUTHENTICATION_BACKENDS=["__main__.Anybody"],
    SECRET_KEY=os.environ["SECRET"],
    ALLOWED_HOSTS=["127.0.0.1", "localhost"],
    ROOT_URLCONF=__name__,
)
application = get_wsgi_application()
auth.user_logged_in.disconnect(dispatch_uid="update_last_login")


class Anybody:
    """A fake user database that requires no password."""

    def get_user(self, number: int) -> Any:
        return auth.get_user_model()(pk=number)


def login(request: Any, number: int) -> HttpResponse:
    auth.login(request, Anybody().get_user(number))
    return HttpResponse(status=303, headers={"Location": "/me"})


def me(request: Any) -> HttpResponse:
    return HttpResponse(str(request.user.pk) if request.user.is_authenticated else "nobody")


def logout(request: Any) -> HttpResponse:
    auth.logout(request)
    return HttpResponse(status=303, headers={"Location": "/me"})


urlpatterns = [path("login/<int:number>", login), path("me", me), path("logout", logout)]
basehttp.run("127.0.0.1", int(port), application, threading=True)

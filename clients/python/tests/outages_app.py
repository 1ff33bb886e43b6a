"""The Django site of clients/testing/store_outages_test.py, which describes the arguments."""

import json
import sys
import urllib.request

import django_redis
from django.conf import settings
from django.core.servers import basehttp
from django.core.wsgi import get_wsgi_application
from django.http import JsonResponse
from django.urls import path

CONFIG = json.loads(sys.argv[1])
STEP, CACHE = CONFIG["step"], "django.contrib.sessions.backends.cache"
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
settings.configure(
    SECRET_KEY="secret", ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"],
    MIDDLEWARE=["tidemark.django.middleware"] * bool(STEP) + ["django.contrib.sessions.middleware.SessionMiddleware"],
    SESSION_ENGINE=[CACHE, "tidemark.django_move", "tidemark.django_move", "tidemark.django"][STEP],
    TIDEMARK={"endpoints": CONFIG["tidemark"]}, TIDEMARK_SESSION_MOVE={"from": CACHE, "step": STEP},
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://{CONFIG['redis']}",
                        "OPTIONS": {"IGNORE_EXCEPTIONS": CONFIG["ignores"]}}}, LOGGING_CONFIG=None)


def view(request, operation):
    session = request.session
    user = None if operation == "logout_without_load" else session.get("user")
    if request.GET.get("pause"):
        OPENER.open(CONFIG["gate"]).close()
    if operation == "change":
        session["theme"] = "dark"
    elif operation == "change_after_clear":
        session.clear()
        session.update({"user": user, "theme": "dark"})
    elif operation in ("login", "new_id"):
        session.cycle_key()
        session["user"] = "ada" if operation == "login" else user
    elif operation.startswith("logout"):
        session.flush()
    return JsonResponse(dict(session.items()))


urlpatterns = [path("redis", lambda _: JsonResponse(django_redis.get_redis_connection().ping(), safe=False)),
               path("<operation>", view)]
basehttp.WSGIServer.request_queue_size = 128
basehttp.run("127.0.0.1", CONFIG["port"], get_wsgi_application(), threading=True)

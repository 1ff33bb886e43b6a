"""A Django site as docs/python.md sets it up: django_site.py tidemark|redis STORE_PORT PORT"""
import secrets
import sys
import time
from typing import Any

import django  # type: ignore[import]
from django.conf import settings  # type: ignore[import]
from django.core.servers import basehttp  # type: ignore[import]
from django.core.wsgi import get_wsgi_application  # type: ignore[import]
from django.db import connection, models  # type: ignore[import]
from django.http import HttpResponse  # type: ignore[import]
from django.template import Context, Engine  # type: ignore[import]
from django.urls import path  # type: ignore[import]

KIND, STORE_PORT, PORT = sys.argv[1:]
MIDDLEWARE = ["django.contrib.sessions.middleware.SessionMiddleware", "django.middleware.common.CommonMiddleware"]
STORES: dict[str, dict[str, Any]] = {
    "tidemark": {"MIDDLEWARE": ["tidemark.django.middleware", *MIDDLEWARE], "SESSION_ENGINE": "tidemark.django",
                 "TIDEMARK": {"endpoints": f"127.0.0.1:{STORE_PORT}"}},
    "redis": {"MIDDLEWARE": MIDDLEWARE, "SESSION_ENGINE": "django.contrib.sessions.backends.cache", "CACHES": {
        "default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://127.0.0.1:{STORE_PORT}"}}}}
DATABASE = {"ENGINE": "django.db.backends.sqlite3", "NAME": "file:site?mode=memory&cache=shared"}
settings.configure(SECRET_KEY="the secret of a benchmark", ALLOWED_HOSTS=["*"], ROOT_URLCONF=__name__,
                   DATABASES={"default": DATABASE}, LOGGING_CONFIG=None, **STORES[KIND])
django.setup()
TEMPLATE = Engine().from_string("""{{ user }}
<h1>{{ article.title }}</h1>{{ article.text|linebreaks }}
<ul>{% for other in latest %}<li><a href="/articles/{{ other.id }}">{{ other.title|title }}</a></li>{% endfor %}</ul>
""")


class Article(models.Model):
    title = models.CharField(max_length=100)
    text = models.TextField()

    class Meta:
        app_label = "site"


with connection.schema_editor() as editor:
    editor.create_model(Article)
Article.objects.bulk_create(Article(title=f"article {number}", text="Some words. " * 100) for number in range(100))


def view(request: Any) -> Any:
    return HttpResponse(request.session["_auth_user_id"])


def article(request: Any) -> Any:
    shown, latest = Article.objects.get(id=1), Article.objects.order_by("-id")[:10]
    user = request.session["_auth_user_id"]
    return HttpResponse(TEMPLATE.render(Context({"user": user, "article": shown, "latest": latest})))


def change(request: Any) -> Any:
    request.session["seen"] = secrets.token_hex(8)
    return view(request)


def login(request: Any) -> Any:
    """Does to the session what django.contrib.auth.login does."""
    request.session.cycle_key()
    request.session.update({"_auth_user_id": request.GET["user"], "_auth_user_hash": secrets.token_hex(32),
                            "_auth_user_backend": "django.contrib.auth.backends.ModelBackend"})
    return view(request)


def cpu(request: Any) -> Any:
    return HttpResponse(1e6 * time.process_time())


urlpatterns = [path(one.__name__, one) for one in (view, article, change, login, cpu)]
basehttp.WSGIRequestHandler.disable_nagle_algorithm = True
basehttp.run("127.0.0.1", int(PORT), get_wsgi_application(), threading=True)

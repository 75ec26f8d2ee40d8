# The pages. They set no header themselves, so caching depends on what Django's middleware sends.
from django.conf import settings
from django.contrib import admin, messages
from django.http import HttpResponse
from django.shortcuts import redirect
from django.template import RequestContext, Template
from django.urls import path
from django.views.static import serve

from .models import Post

LAYOUT = """<!doctype html><link rel="stylesheet" href="/static/admin/css/base.css"><a href="/about/">About</a>
{% if user.is_authenticated %}<p>Hello, {{ user }}</p>{% endif %}
{% for message in messages %}<p>{{ message }}</p>{% endfor %}"""


def page(request, body):
    return HttpResponse(Template(LAYOUT + body).render(RequestContext(request, {"posts": Post.objects.all()})))


def comment(request):
    if request.method != "POST":
        return page(request, '<form method="post">{% csrf_token %}<input name="text"><button>Send</button></form>')
    messages.success(request, request.POST["text"])
    return redirect("/")


admin.site.register(Post)
urlpatterns = [
    path("", page, {"body": "{% for post in posts %}<h2>{{ post.title }}</h2>{% endfor %}"}),
    path("about/", page, {"body": "<p>About this site</p>"}),
    path("comment/", comment),
    path("admin/", admin.site.urls),
    path("media/<path:path>", serve, {"document_root": settings.MEDIA_ROOT}),
]

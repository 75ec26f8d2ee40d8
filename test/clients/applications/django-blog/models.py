# Posts, which run the guide's purge when they are saved.
from runpy import run_path

from django.db import models, transaction
from django.dispatch import receiver


class Post(models.Model):
    title = models.CharField(max_length=200)
    file = models.FileField(blank=True)


@receiver(models.signals.post_save, sender=Post)
def saved(**_):
    # The test replaces this file for each starting point.
    transaction.on_commit(run_path("purge.py")["purge"])

// Package django runs Django's cache on three nodes that were started with as-cache, while nodes are killed and return.
//
// The application is testdata/app.py. Its settings name only a backend and a URL. It runs once with Django's own backend, and once with
// django-redis. Its workers write over ten times the size of the cache, and must see no error, no deleted value and no replaced value.
// They leave a node before it is killed, because a plain client of a dead server always gets an error. They use the node again as soon as
// it answers PING.
//
//	REDIS_PYTHON    a Python with Django and django-redis; .ci/tools redis-py installs it
//	DJANGO_MB       the size of the cache in megabytes (16; 4 with -short)
package django

# The current Python libraries, for the tests of Sentinel. The other tests use Debian's.
channels:
  - conda-forge
dependencies:
  - python=3.13
  - redis-py=7.4.0
  - celery=5.6.3
  - kombu=5.6.2

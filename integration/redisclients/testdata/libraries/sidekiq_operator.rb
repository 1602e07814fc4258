# An operator of Sidekiq, see operators_test.go. To drain a queue and to delete it are the same in Sidekiq.
require_relative "sidekiq_jobs"
require "sidekiq/fetch"
require "sidekiq/scheduled"

NUMBERS = (0...Integer(ENV.fetch("JOBS"))).to_a
Sidekiq.redis = { url: "redis://#{ENV.fetch("ADDRESS")}/5", network_timeout: 180 }
Sidekiq.logger = Logger.new($stderr, level: :warn)
Redis.silence_deprecations = true
$stdout.sync = true

def step(name)
  puts name
  $stdin.readline
end

def add(options = {}) = Sidekiq::Client.push_bulk({ "class" => Square, "args" => NUMBERS.zip }.merge(options))

def expect(jobs, want)
  got = jobs.map { |job| job.args.first }.sort
  raise "got #{got.size} jobs, #{got.uniq.size} different ones; want #{want.size}" unless got == want
end

# Copies the jobs of a queue into a set, as their failures would.
def copy(queue, set)
  entries = queue.each_with_index.map { |job, i| [Time.now.to_i + i, job.value] }
  Sidekiq.redis { |conn| conn.zadd(set.name, entries) }
  expect set, NUMBERS
end

queue, retries, dead = Sidekiq::Queue.new, Sidekiq::RetrySet.new, Sidekiq::DeadSet.new

step "bulk add"
add
expect queue, NUMBERS
copy queue, retries
copy queue, dead

step "delete the queue"
queue.clear
expect queue, []

step "clean"
dead.clear
expect dead, []

step "retry all"
retries.retry_all
expect queue, NUMBERS
expect retries, []
queue.clear

add "at" => Time.now.to_f - 1
expect Sidekiq::ScheduledSet.new, NUMBERS
step "all are due"
Sidekiq::Scheduled::Enq.new.enqueue_jobs
expect queue, NUMBERS
expect Sidekiq::ScheduledSet.new, []

# A worker that is stopped gives back the jobs that it could not finish.
fetch = Sidekiq::BasicFetch.new(queues: [queue.name], strict: true)
taken = NUMBERS.map { fetch.retrieve_work }
step "all are stalled"
fetch.bulk_requeue(taken, {})
expect queue.uniq(&:jid), NUMBERS # a popped job may also come back by itself

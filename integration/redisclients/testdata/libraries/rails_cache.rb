# The cache of Rails with thousands of entries, see batches_test.go. By default it hides errors, so here it raises them.
require "active_support"
require "active_support/cache"
require "active_support/cache/redis_cache_store"
require "active_support/core_ext"

ITEMS = (0...Integer(ENV.fetch("JOBS"))).to_h { |i| ["item/#{i}", { square: i * i }] }
$stdout.sync = true

def store(**options)
  ActiveSupport::Cache::RedisCacheStore.new(url: "redis://#{ENV.fetch("ADDRESS")}/6", read_timeout: 180, write_timeout: 180,
                                            error_handler: ->(exception:, **) { raise exception }, **options)
end

def step(name)
  puts name
  $stdin.readline
end

def expect(got, want)
  raise "got #{got.inspect[0, 200]}, want #{want.inspect[0, 200]}" unless got == want
end

cache, other = store(namespace: "shop"), store
other.write("kept", 1, expires_in: 1.hour)

{
  "delete_multi" => -> { expect cache.delete_multi(ITEMS.keys), ITEMS.size },
  "delete_matched" => -> { cache.delete_matched("item/*") },
  "clear a namespace" => -> { cache.clear }
}.each do |name, clean|
  step "write_multi, #{name}"
  cache.write_multi(ITEMS)
  expect cache.read_multi(*ITEMS.keys), ITEMS
  clean.call
  expect cache.read_multi(*ITEMS.keys), {}
end
expect other.read("kept"), 1

step "fetch_multi, clear all"
expect cache.fetch_multi(*ITEMS.keys) { |key| ITEMS[key] }, ITEMS
expect cache.fetch_multi(*ITEMS.keys) { |key| raise "#{key} is missing" }, ITEMS
expect cache.increment("visits", 2, expires_in: 1.hour), 2
other.clear
expect other.redis.dbsize, 0

# A Sidekiq process in Sentinel mode that enqueues its own jobs. Each adds a number to the set `sidekiq` and prints it.
require "json"
require "sidekiq"

settings = JSON.parse(ENV.fetch("TORC_SETTINGS"), symbolize_names: true)
$stdout.sync = true

class AddNumber
  include Sidekiq::Worker

  def perform(number)
    Sidekiq.redis { |redis| redis.sadd?("sidekiq", number) }
    $stdout.write("#{number}\n")
  end
end

Sidekiq.configure_server do |config|
  config.logger = Logger.new($stderr, level: :warn)
  config.redis = {
    url: "redis://mymaster", role: :master, password: settings[:password], network_timeout: 2,
    sentinels: settings[:sentinels].map { |one| one.merge(password: settings[:sentinelPassword]) }
  }
  config.on(:startup) do
    Thread.new do
      (0..).each do |number|
        sleep 0.05
        AddNumber.perform_async(number)
      rescue Redis::BaseError, Errno::ECONNRESET => error # redis-rb 4.8 doesn't wrap a reset during connect
        warn error.inspect
      end
    end
  end
end

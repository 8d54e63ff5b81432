# Sidekiq with two queues, for applications_test.py. Sidekiq loads this file as its worker. Run by itself, it is the
# producer. TORC_PORT names the server, and each job appends its number to the file DONE_FILE.
require "sidekiq"

REDIS = {url: "redis://127.0.0.1:#{ENV.fetch("TORC_PORT")}/0"}.freeze
Sidekiq.configure_client { |config| config.redis = REDIS }
Sidekiq.configure_server { |config| config.redis = REDIS }

class Note
  include Sidekiq::Worker

  def perform(number)
    File.write(ENV.fetch("DONE_FILE"), "#{number}\n", mode: "a")
  end
end

unless Sidekiq.server?
  $stdout.sync = true
  $stdin.each_line do |line|
    number = Integer(line)
    Note.set(queue: number.even? ? "default" : "mail").perform_async(number)
    puts "ok"
  rescue Redis::BaseError => error
    puts "#{error.class}: #{error.message}"
  end
end

<?php
// Laravel's queue in database 0 and its cache in database 1, as a new project has them, for applications_test.py.
// The argument is "produce" or "work". TORC_PORT names the server, and each job appends its number to DONE_FILE.
require "Illuminate/autoload.php";

use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Queue\WorkerOptions;

class Note
{
    public function fire($job, $number)
    {
        file_put_contents(getenv("DONE_FILE"), "$number\n", FILE_APPEND);
        $job->delete();
    }
}

$server = ["host" => "127.0.0.1", "port" => (int) getenv("TORC_PORT")];
$app = new Illuminate\Foundation\Application(__DIR__);
$app->instance("config", new Illuminate\Config\Repository([
    "database" => ["redis" => [
        "client" => "phpredis",
        "default" => $server + ["database" => 0],
        "cache" => $server + ["database" => 1],
    ]],
    "cache" => ["default" => "redis", "prefix" => "app", "stores" => [
        "redis" => ["driver" => "redis", "connection" => "cache", "lock_connection" => "default"],
    ]],
    "queue" => ["default" => "redis", "connections" => [
        "redis" => ["driver" => "redis", "connection" => "default", "queue" => "default", "retry_after" => 3, "block_for" => 1],
    ]],
    "logging" => ["default" => "errorlog", "channels" => ["errorlog" => ["driver" => "errorlog"]]],
]));
$app->singleton(ExceptionHandler::class, Illuminate\Foundation\Exceptions\Handler::class);
Illuminate\Support\Facades\Facade::setFacadeApplication($app);
$app->register(Illuminate\Redis\RedisServiceProvider::class);
$app->register(Illuminate\Cache\CacheServiceProvider::class);
$app->register(Illuminate\Queue\QueueServiceProvider::class);

function expect($what, $holds)
{
    if (!$holds) {
        throw new RuntimeException("unexpected result of $what");
    }
}

function produce($app, $number)
{
    $cache = $app["cache"]->store();
    expect("put", $cache->put("page", $number, 60));
    expect("add", $cache->add("first:$number", 1, 60) && !$cache->add("first:$number", 2, 60));
    expect("many", $cache->many(["page", "first:$number"]) == ["page" => $number, "first:$number" => 1]);
    expect("lock", $cache->lock("job:$number", 10)->get(fn () => !$cache->lock("job:$number", 10)->get()));
    if ($number % 5 != 0) {
        return $app["queue"]->push("Note", $number);
    }
    // This job is still in the queue when the cache is cleared, and must stay there.
    $app["queue"]->later(1, "Note", $number);
    expect("flush", $cache->flush() && !$cache->has("page"));
}

if ($argv[1] == "work") {
    $options = new WorkerOptions();
    $options->sleep = 0;
    $options->maxTries = 0;
    exit($app["queue.worker"]->setCache($app["cache"]->store())->daemon("redis", "default", $options));
}
while (($line = fgets(STDIN)) !== false) {
    try {
        produce($app, (int) $line);
        echo "ok\n";
    } catch (RedisException | RuntimeException $error) {
        echo get_class($error), ": ", $error->getMessage(), "\n";
    }
}

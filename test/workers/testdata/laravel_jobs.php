<?php
// A Laravel application in one file, which takes the place of artisan: queue:work is the worker, and produce is the producer.
// For each line of input the producer sends one job, and prints the line once the job is accepted. Every fourth job is delayed.

use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Foundation\Bootstrap;

require 'Illuminate/autoload.php';

class Note implements Illuminate\Contracts\Queue\ShouldQueue
{
    use Illuminate\Bus\Queueable, Illuminate\Foundation\Bus\Dispatchable, Illuminate\Queue\InteractsWithQueue;

    public function __construct(public int $number)
    {
    }

    public function handle()
    {
        file_put_contents(getenv('DONE_FILE'), "$this->number\n", FILE_APPEND);
    }
}

class Kernel extends Illuminate\Foundation\Console\Kernel
{
    // The configuration is below, so no step loads it from files.
    protected $bootstrappers = [
        Bootstrap\HandleExceptions::class,
        Bootstrap\RegisterFacades::class,
        Bootstrap\RegisterProviders::class,
        Bootstrap\BootProviders::class,
    ];

    protected function commands()
    {
        $this->command('produce', function () {
            while (($line = fgets(STDIN)) !== false) {
                $number = (int) $line;
                while (true) {
                    try {
                        Note::dispatch($number)->delay($number % 4 == 3 ? 1 : null);
                        break;
                    } catch (RedisException $error) { // the job was not accepted
                        fwrite(STDERR, $error->getMessage()."\n");
                    }
                }
                echo "$number\n";
            }
        });
    }
}

@mkdir(__DIR__.'/bootstrap/cache', recursive: true); // the other process may have made it
$app = new Illuminate\Foundation\Application(__DIR__);
$app['env'] = 'production';
$app->instance('config', new Illuminate\Config\Repository([
    'app' => ['providers' => [
        Illuminate\Bus\BusServiceProvider::class,
        Illuminate\Cache\CacheServiceProvider::class,
        Illuminate\Database\DatabaseServiceProvider::class,
        Illuminate\Filesystem\FilesystemServiceProvider::class,
        Illuminate\Foundation\Providers\ConsoleSupportServiceProvider::class,
        Illuminate\Queue\QueueServiceProvider::class,
        Illuminate\Redis\RedisServiceProvider::class,
    ]],
    'cache' => ['default' => 'array', 'stores' => ['array' => ['driver' => 'array']]],
    'database' => ['redis' => ['client' => 'phpredis', 'default' => ['url' => getenv('REDIS_URL')]]],
    'logging' => ['default' => 'errorlog', 'channels' => ['errorlog' => ['driver' => 'errorlog']], 'deprecations' => null],
    'queue' => ['default' => 'redis', 'connections' => ['redis' => ['driver' => 'redis', 'queue' => 'default']], 'failed' => ['driver' => 'null']],
]));
$app->singleton(Illuminate\Contracts\Console\Kernel::class, Kernel::class);
$app->singleton(ExceptionHandler::class, Illuminate\Foundation\Exceptions\Handler::class);
exit($app->make(Illuminate\Contracts\Console\Kernel::class)->handle(
    new Symfony\Component\Console\Input\ArgvInput, new Symfony\Component\Console\Output\ConsoleOutput));

/* The command line. */

static const char USAGE[] =
    "generator -b HOST:PORT [options]\n"
    " topic:     -t NAME (default: a new one, deleted at the end)  -p PARTITIONS (1)  -R REPLICAS (1)  -o KEY=VALUE\n"
    "            -A N  write only to the first N partitions\n"
    " producers: -c N (1), each with a connection per leader  -f IN_FLIGHT per connection (5)  -a ACKS (-1)\n"
    "            -B BATCH_BYTES (16384; 0: one record)  -s RECORD_BYTES (1024)  -k BATCHES per request (1)\n"
    "            -i 0|1 idempotent (1 with acks=-1)  -r REQUESTS_PER_SECOND (0: closed loop)\n"
    "            -P random arrivals and partitions\n"
    " consumers: -C N (0) that share the partitions  -G N such groups (1)  -m FETCH_MIN_BYTES (1)\n"
    "            -S no fetch sessions  -E produce nothing, and read an existing topic from its start to its end\n"
    " others:    -I N idle connections\n"
    " duration:  -w WARM_UP_SECONDS (2)  -d SECONDS (10)  -N REQUESTS (stop after)  -M MIB (8192; stop after)\n"
    "            -y time a final sync\n"
    " report:    -x PID[,PID] broker processes  -D DIR count the writes of its disk (repeatable)\n"
    "            -v a line per 250 ms  -j one line of JSON\n";

static char *bootstrap, *topic, *configs[16], *disk_dirs[16];
static int partitions = 1, replicas = 1, active, producers = 1, window = 5, acks = -1, batch_bytes = 16384,
           record_bytes = 1024;
static int per_request = 1, idempotent = -1, is_random, consumers, groups = 1, min_bytes = 1, sessionless,
           reads_backlog, idle_connections;
static int verbose, json, final_sync, config_count, disk_count, pids[16], pid_count;
static double rate, warm_up = 2, seconds = 10, mib_max = 8192;
static int64_t requests_max = INT64_MAX;

static void parse_options(int argc, char **argv) {
    for (int option; (option = getopt(argc, argv, "b:t:p:R:o:A:c:f:a:B:s:k:i:r:PC:G:m:SEI:w:d:N:M:yx:D:vjh")) != -1;) {
        switch (option) {
        case 'b':
            bootstrap = optarg;
            break;
        case 't':
            topic = optarg;
            break;
        case 'p':
            partitions = atoi(optarg);
            break;
        case 'R':
            replicas = atoi(optarg);
            break;
        case 'o':
            if (!strchr(optarg, '=') || config_count == 16) {
                die("-o needs KEY=VALUE");
            }
            configs[config_count++] = optarg;
            *strchr(optarg, '=') = 0;
            break;
        case 'A':
            active = atoi(optarg);
            break;
        case 'c':
            producers = atoi(optarg);
            break;
        case 'f':
            window = atoi(optarg);
            break;
        case 'a':
            acks = strcmp(optarg, "all") ? atoi(optarg) : -1;
            break;
        case 'B':
            batch_bytes = atoi(optarg);
            break;
        case 's':
            record_bytes = atoi(optarg);
            break;
        case 'k':
            per_request = atoi(optarg);
            break;
        case 'i':
            idempotent = atoi(optarg);
            break;
        case 'r':
            rate = atof(optarg);
            break;
        case 'P':
            is_random = 1;
            break;
        case 'C':
            consumers = atoi(optarg);
            break;
        case 'G':
            groups = atoi(optarg);
            break;
        case 'm':
            min_bytes = atoi(optarg);
            break;
        case 'S':
            sessionless = 1;
            break;
        case 'E':
            reads_backlog = 1;
            break;
        case 'I':
            idle_connections = atoi(optarg);
            break;
        case 'w':
            warm_up = atof(optarg);
            break;
        case 'd':
            seconds = atof(optarg);
            break;
        case 'N':
            requests_max = atoll(optarg);
            break;
        case 'M':
            mib_max = atof(optarg);
            break;
        case 'y':
            final_sync = 1;
            break;
        case 'x':
            for (char *pid = strtok(optarg, ","); pid && pid_count < 16; pid = strtok(NULL, ",")) {
                pids[pid_count++] = atoi(pid);
            }
            break;
        case 'D':
            if (disk_count == 16) {
                die("too many -D");
            }
            disk_dirs[disk_count++] = optarg;
            break;
        case 'v':
            verbose = 1;
            break;
        case 'j':
            json = 1;
            break;
        default:
            fputs(USAGE, stderr);
            exit(option == 'h' ? 0 : 2);
        }
    }
    if (!bootstrap || !strchr(bootstrap, ':') || partitions < 1 || producers < 1 || window < 1 || per_request < 1 ||
        record_bytes < 8 || batch_bytes < 0) {
        fputs(USAGE, stderr);
        exit(2);
    }
    if (active < 1 || active > partitions) {
        active = partitions;
    }
    if (idempotent < 0) {
        idempotent = acks == -1;
    }
}

/* Reads the counters of the brokers, the disks and the machine, and prints figures. */

typedef struct {
    double time, requests, batches, fetches, client_cpu, broker_cpu, sleeps, busy, ticks;
} Sample;

typedef struct {
    double writes, bytes, flushes;
} DiskCounters;

static FILE *open_file(const char *format, ...) {
    char path[512];
    va_list args;
    va_start(args, format);
    vsnprintf(path, sizeof path, format, args);
    va_end(args);
    return fopen(path, "r");
}

static Sample sample(void) {
    Sample s = {.time = now(),
                .requests = done_requests,
                .batches = reads_backlog ? consumed_records / records : done_batches,
                .fetches = fetches,
                .client_cpu = clock_ns(CLOCK_PROCESS_CPUTIME_ID)};
    char line[256];
    double value;
    FILE *f;
    for (int i = 0; i < pid_count; i++) {
        clockid_t clock;
        if (clock_getcpuclockid(pids[i], &clock)) {
            die("no process %d", pids[i]);
        }
        s.broker_cpu += clock_ns(clock);
        snprintf(line, sizeof line, "/proc/%d/task", pids[i]);
        DIR *tasks = opendir(line);
        for (struct dirent *task; tasks && (task = readdir(tasks));) {
            if (task->d_name[0] == '.' || !(f = open_file("/proc/%d/task/%s/status", pids[i], task->d_name))) {
                continue;
            }
            while (fgets(line, sizeof line, f)) {
                if (sscanf(line, "voluntary_ctxt_switches: %lf", &value) == 1) {
                    s.sleeps += value;
                }
            }
            fclose(f);
        }
        if (tasks) {
            closedir(tasks);
        }
    }
    if ((f = open_file("/proc/stat"))) {
        for (int i = 0; i < 8 && fscanf(f, i ? "%lf" : "cpu %lf", &value) == 1; i++) {
            s.ticks += value;
            /* Fields 3 and 4 are idle and iowait. */
            s.busy += i == 3 || i == 4 ? 0 : value;
        }
        fclose(f);
    }
    return s;
}

/* Sums the counters of the disks of `disk_dirs`. Returns 0 if one has none, like tmpfs, or no directory was given. */
static int read_disk_counters(DiskCounters *sum) {
    for (int disk = 0; disk < disk_count; disk++) {
        struct stat dir;
        if (stat(disk_dirs[disk], &dir)) {
            die("failed to find %s: %m", disk_dirs[disk]);
        }
        FILE *file = open_file("/sys/dev/block/%u:%u/stat", major(dir.st_dev), minor(dir.st_dev));
        if (!file) {
            return 0;
        }
        double fields[17] = {0};
        for (int i = 0; i < 17 && fscanf(file, "%lf", fields + i) == 1;) {
            i++;
        }
        fclose(file);
        sum->writes += fields[4];
        sum->bytes += fields[6] * 512;
        sum->flushes += fields[15];
    }
    return disk_count > 0;
}

static void figure(const char *name, double value, int ends_line) {
    static int count;
    int digits = fabs(value) >= 100 || value == floor(value) ? 0 : fabs(value) >= 10 ? 1 : 3;
    if (!isfinite(value)) {
        value = 0;
    }
    if (json) {
        printf("%s\"%s\": %.6g", count++ ? ", " : "{", name, value);
    } else {
        printf("%s=%.*f%s", name, digits, value, ends_line ? "\n" : "  ");
    }
}

/*
 * disk-limit FOLDER SECONDS PARTITIONS REQUEST_BYTES IN_FLIGHT
 *
 * Does only the writes and syncs that flush policy `sync` needs, without a network, a client or a
 * check, and prints the requests per second as JSON. No broker with this layout can do more.
 *
 * Each request is appended to the segment of the next partition. Small requests that are in flight
 * together share one direct, durable write to the write-ahead log, and another thread syncs the
 * segments at each checkpoint. A large request is synced in its segment. The constants are those of
 * src/broker/log/wal/. Segments do not roll, and have no indexes.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#define KIB 1024L
#define MIB (1024 * KIB)
#define PAGE_BYTES (4 * KIB)
#define MAX_ENTRY_BYTES (256 * KIB)
#define WAL_FILE_BYTES (256 * MIB)
#define CHECKPOINT_BYTES_OF_LOG (16 * MIB)
#define MAX_IN_FLIGHT 5
#define BUFFER_BYTES (4 * MIB)

static int *segments, partitions, in_flight;
static long request_bytes;
static char *bytes;
static double end;
static atomic_long started, stored;

static long must(long result, const char *what) {
  if (result >= 0) return result;
  perror(what);
  exit(1);
}

static double now_seconds(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec + now.tv_nsec / 1e9;
}

/* Returns the descriptor of the segment. */
static int append(void) {
  int segment = segments[started++ % partitions];
  must(write(segment, bytes, request_bytes), "append");
  return segment;
}

static void *sync_each(void *unused) {
  for (; now_seconds() < end; stored++) must(fdatasync(append()), "sync");
  return NULL;
}

static void *checkpoint(void *unused) {
  for (int at = 0; at < partitions; at++) must(fdatasync(segments[at]), "checkpoint");
  return NULL;
}

/* The file stays for the next run, since filling it takes seconds. */
static int open_wal(void) {
  int wal = must(open("wal", O_WRONLY | O_CREAT | O_DIRECT | O_DSYNC, 0644), "wal");
  while (must(lseek(wal, 0, SEEK_END), "seek") < WAL_FILE_BYTES) {
    must(write(wal, bytes, BUFFER_BYTES), "fill");
  }
  return wal;
}

static void share_syncs(int wal) {
  long frame_bytes = (in_flight * request_bytes + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
  long full = partitions * CHECKPOINT_BYTES_OF_LOG, position = 0;
  if (full > WAL_FILE_BYTES) full = WAL_FILE_BYTES;
  pthread_t thread;
  for (int has_thread = 0; now_seconds() < end; stored += in_flight) {
    if (position + frame_bytes > full) {
      if (has_thread) pthread_join(thread, NULL);
      must(-pthread_create(&thread, NULL, checkpoint, NULL), "thread");
      has_thread = 1;
      position = 0;
    }
    for (int count = 0; count < in_flight; count++) append();
    must(pwrite(wal, bytes, frame_bytes, position), "frame");
    position += frame_bytes;
  }
}

static void sync_side_by_side(void) {
  pthread_t threads[MAX_IN_FLIGHT];
  for (int at = 0; at < in_flight; at++) {
    must(-pthread_create(&threads[at], NULL, sync_each, NULL), "thread");
  }
  for (int at = 0; at < in_flight; at++) pthread_join(threads[at], NULL);
}

int main(int argc, char **argv) {
  if (argc == 6) {
    partitions = atoi(argv[3]), request_bytes = atol(argv[4]), in_flight = atoi(argv[5]);
  }
  if (partitions < 1 || request_bytes > BUFFER_BYTES || in_flight > MAX_IN_FLIGHT) {
    fputs("usage: FOLDER SECONDS PARTITIONS REQUEST_BYTES IN_FLIGHT\n", stderr);
    return 1;
  }
  must(chdir(argv[1]), argv[1]);
  bytes = memset(aligned_alloc(PAGE_BYTES, BUFFER_BYTES), 1, BUFFER_BYTES);
  struct rlimit files;
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  /* Files without a name are gone when the program ends. */
  segments = calloc(partitions, sizeof *segments);
  for (int at = 0; at < partitions; at++) {
    segments[at] = must(open(".", O_WRONLY | O_TMPFILE | O_APPEND, 0644), "segment");
  }
  int wal = open_wal();
  double start = now_seconds();
  end = start + atof(argv[2]);
  if (request_bytes <= MAX_ENTRY_BYTES) share_syncs(wal);
  else sync_side_by_side();
  printf("{\"requestsPerSecond\":%f}\n", stored / (now_seconds() - start));
  return 0;
}

// Lists open descriptors and descendant processes from /proc (proc(5)) without allocating memory.
#define _GNU_SOURCE
#include "tree.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

// The maximum number of processes signaled in one pass. Callers repeat the pass to kill more.
enum { most_descendants = 8192 };

// The decimal number at the start of `text`; -1 if there is none.
static int number_at(const char *text) {
  if (*text < '0' || *text > '9') return -1;
  unsigned number = 0;
  while (*text >= '0' && *text <= '9') number = number * 10 + (unsigned)(*text++ - '0');
  return (int)number;
}

// Opens NUMBER/NAME below a directory.
static int open_numbered(int directory, int number, const char *name) {
  char path[32];
  char *start = path + 11;
  *start = '/';
  strcpy(start + 1, name);
  do *--start = (char)('0' + number % 10);
  while ((number /= 10) > 0);
  return openat(directory, start, O_RDONLY | O_CLOEXEC);
}

// Iterates over the entries of a directory whose names are numbers.
struct listing {
  int directory;
  long next, end;
  _Alignas(struct dirent64) char entries[2048];
};

// Returns the next numeric entry, or -1 at the end of the directory.
static int next_number(struct listing *listing) {
  for (;;) {
    if (listing->next >= listing->end) {
      listing->next = 0;
      listing->end =
          syscall(SYS_getdents64, listing->directory, listing->entries, sizeof listing->entries);
      if (listing->end <= 0) return -1;
    }
    struct dirent64 *entry = (struct dirent64 *)(listing->entries + listing->next);
    listing->next += entry->d_reclen;
    int number = number_at(entry->d_name);
    if (number >= 0) return number;
  }
}

void child_close_descriptors(int first, int kept) {
#ifdef SYS_close_range
  if ((kept <= first || syscall(SYS_close_range, first, kept - 1, 0) == 0) &&
      syscall(SYS_close_range, kept < first ? first : kept + 1, ~0U, 0) == 0) {
    return;
  }
#endif
  // Fallback for Linux before 5.9, or for a seccomp filter that blocks close_range(2).
  struct listing open_ones = {.directory = open("/proc/self/fd", O_RDONLY | O_CLOEXEC)};
  if (open_ones.directory >= 0) {
    for (int found; (found = next_number(&open_ones)) >= 0;) {
      if (found >= first && found != kept && found != open_ones.directory) close(found);
    }
    close(open_ones.directory);
    return;
  }
  struct rlimit limit = {1024, 1024};
  getrlimit(RLIMIT_NOFILE, &limit);
  for (rlim_t each = (rlim_t)first; each < limit.rlim_cur; each++) {
    if ((int)each != kept) close((int)each);
  }
}

// The parent of a process; -1 if the process has exited.
static pid_t parent_of(int proc, pid_t pid) {
  char text[512];
  int file = open_numbered(proc, pid, "stat");
  if (file < 0) return -1;
  ssize_t count = read(file, text, sizeof text - 1);
  close(file);
  if (count <= 0) return -1;
  text[count] = 0;
  // "PID (NAME) STATE PARENT ...", where NAME may contain anything.
  const char *field = strrchr(text, ')');
  if (field == NULL || strlen(field) < 5) return -1;
  pid_t parent = number_at(field + 4);
  if (field[2] != 'Z') return parent;
  // A process whose main thread has exited looks like a zombie. Field 20 counts its threads.
  for (int index = 2; index < 20 && field != NULL; index++) field = strchr(field + 1, ' ');
  return field != NULL && number_at(field + 1) > 1 ? parent : -1;
}

struct family {
  int proc, count;
  pid_t members[most_descendants];
};

static void add_if_child(struct family *family, pid_t pid, pid_t parent) {
  if (family->count < most_descendants && parent_of(family->proc, pid) == parent) {
    family->members[family->count++] = pid;
  }
}

static void add_listed_children(struct family *family, pid_t parent) {
  struct listing threads = {.directory = open_numbered(family->proc, parent, "task")};
  if (threads.directory < 0) return;
  for (int thread; (thread = next_number(&threads)) >= 0;) {
    int file = open_numbered(threads.directory, thread, "children");
    if (file < 0) continue;
    char text[1024];
    pid_t child = 0;
    for (ssize_t count; (count = read(file, text, sizeof text)) > 0;) {
      // Each number is followed by a space.
      for (ssize_t i = 0; i < count; i++) {
        if (text[i] == ' ') add_if_child(family, child, parent);
        child = text[i] == ' ' ? 0 : child * 10 + (text[i] - '0');
      }
    }
    close(file);
  }
  close(threads.directory);
}

// Scans all of /proc for children, for kernels without CONFIG_PROC_CHILDREN.
static void add_searched_children(struct family *family, pid_t parent) {
  struct listing all = {.directory = family->proc};
  lseek(family->proc, 0, SEEK_SET);
  for (int pid; (pid = next_number(&all)) >= 0;) add_if_child(family, pid, parent);
}

int child_signal_descendants(pid_t root, int number) {
  // The /proc of another PID namespace would name the wrong processes.
  char self[16] = {0};
  if (readlink("/proc/self", self, sizeof self - 1) < 0 || number_at(self) != getpid()) return 0;
  struct family family;
  family.proc = open("/proc", O_RDONLY | O_CLOEXEC);
  if (family.proc < 0) return 0;
  family.members[0] = root;
  family.count = 1;
  bool are_listed = access("/proc/thread-self/children", R_OK) == 0;
  // Collect all descendants before signaling, because an exiting process's children are reparented.
  for (int i = 0; i < family.count; i++) {
    (are_listed ? add_listed_children : add_searched_children)(&family, family.members[i]);
  }
  close(family.proc);
  for (int i = 1; i < family.count; i++) kill(family.members[i], number);
  return family.count - 1;
}

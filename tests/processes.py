"""What the system tells of processes."""
import os


def family(pid):
    """The process and all below it."""
    parents = {}
    for child in filter(str.isdigit, os.listdir("/proc")):
        if (found := stat(child)) is not None:
            parents.setdefault(int(found[1]), []).append(int(child))
    all_, at = [pid], 0
    while at < len(all_):
        all_ += parents.get(all_[at], [])
        at += 1
    return all_


def stat(pid):
    """What the system says of a process behind its name, or nothing when it has ended."""
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
            return file.read().rpartition(")")[2].split()
    except OSError:
        return None


def processor_s(pids):
    """Processor time that these processes have had, in seconds."""
    found = [figures for figures in map(stat, pids) if figures is not None]
    return sum(int(figures[11]) + int(figures[12]) for figures in found) / os.sysconf("SC_CLK_TCK")

# shellcheck shell=sh
# The part of scripts/setup that looks for programs and libraries, and installs missing ones with apt, dnf or Homebrew.

# Each row has a requirement, its description, and its packages for apt, dnf and Homebrew.
packages='
compiler             | A C and C++ compiler    | build-essential                           | gcc gcc-c++              |
pkg-config           | pkg-config              | pkg-config                                | pkgconf-pkg-config       |
webkit               | WebKitGTK 4.1 headers   | libwebkit2gtk-4.1-dev                     | webkit2gtk4.1-devel      |
libdbus              | D-Bus headers           | libdbus-1-dev                             | dbus-devel               |
appindicator         | AppIndicator headers    | libayatana-appindicator3-dev              |                          |
git                  | Git                     | git                                       | git                      | git
openssl              | OpenSSL                 | openssl                                   | openssl                  | openssl
python               | Python 3.11+, with venv | python3-venv                              | python3.12               | python@3.13
redis                | Redis 7+ or Valkey      | redis-server                              | valkey                   | redis
browser              | Chrome or Chromium      | chromium-headless-shell                   | chromium                 | --cask google-chrome
full-browser         | Full Chrome or Chromium | chromium                                  | chromium                 |
curl                 | curl                    | curl                                      | curl                     | curl
sqlite3              | The SQLite shell        | sqlite3                                   | sqlite                   | sqlite
unshare              | unshare                 | util-linux                                | util-linux               |
ip                   | iproute2                | iproute2                                  | iproute                  |
Xvfb                 | Xvfb                    | xvfb                                      | xorg-x11-server-Xvfb     |
xdotool              | xdotool                 | xdotool                                   | xdotool                  |
dbus-daemon          | D-Bus                   | dbus                                      | dbus-daemon              |
dbus-test-tool       | dbus-test-tool          | dbus-tests                                | /usr/bin/dbus-test-tool  |
gnome-keyring-daemon | GNOME Keyring           | gnome-keyring                             | gnome-keyring            |
WebKitWebDriver      | WebKitWebDriver         | webkit2gtk-driver                         | /usr/bin/WebKitWebDriver |
valgrind             | Valgrind                | valgrind                                  | valgrind                 |
initdb               | PostgreSQL              | postgresql                                | postgresql-server        |
nginx                | nginx                   | nginx-light                               | nginx                    |
mingw                | MinGW-w64               | g++-mingw-w64-x86-64 gcc-mingw-w64-x86-64 | mingw64-gcc-c++          | mingw-w64
wine                 | Wine                    | wine                                      | wine                     |
nats-server          | NATS                    | nats-server                               | nats-server              | nats-server
'

say() { printf '%s\n' "$*" >&2; }
has() { command -v "$1" >/dev/null; }

manager=none
if has apt-get; then manager=apt; elif has dnf; then manager=dnf; elif has brew; then manager=brew; fi

# Prints a cell of the table: `lookup REQUIREMENT COLUMN`.
lookup() {
    echo "$packages" | awk -F ' *[|] *' -v name="$1" -v column="$2" \
        'BEGIN { at["description"] = 2; at["apt"] = 3; at["dnf"] = 4; at["brew"] = 5 } $1 == name { print $(at[column]) }'
}

is_installed() {
    case $1 in
        compiler) cc --version && c++ --version ;;
        webkit) pkg-config --exists webkit2gtk-4.1 ;;
        libdbus) pkg-config --exists dbus-1 ;;
        appindicator) pkg-config --exists ayatana-appindicator3-0.1 ;;
        python | redis | browser | full-browser) scripts/find-program "$1" ;;
        initdb) has initdb || ls /usr/lib/postgresql/*/bin/initdb ;;
        mingw) has x86_64-w64-mingw32-gcc && has x86_64-w64-mingw32-g++ ;;
        *) has "$1" || has "/usr/sbin/$1" ;;
    esac >/dev/null 2>&1
}

# Prints the requirements in a list that are not installed.
find_missing() {
    for name in $1; do
        is_installed "$name" || echo "$name"
    done
}

as_root() {
    if [ "$(id -u)" = 0 ]; then "$@"; else has sudo && sudo "$@"; fi
}

# Prints the version that apt would install, without its epoch, or nothing.
apt_version() {
    LC_ALL=C apt-cache policy "$1" | sed -n 's/^ *Candidate: \([0-9]*:\)\{0,1\}\([0-9].*\)/\2/p'
}

# Prints the packages with which this system's package manager can meet a requirement, or nothing.
usable_packages() {
    package=$(lookup "$1" "$manager")
    case $manager:$1 in
        # Ubuntu has no Chromium package, and Ubuntu 22.04 has Python 3.10 and Redis 6.
        apt:*browser) [ -n "$(apt_version "$package")" ] || package="" ;;
        apt:python) case $(apt_version "$package") in 3.10.*) package=python3.11-venv ;; esac ;;
        apt:redis) case $(apt_version "$package") in [1-6].*) package="" ;; esac ;;
        # Playwright's download stays in the target folder, whereas a cask would add an application.
        brew:browser) package="" ;;
    esac
    printf '%s' "${package:+ $package}"
}

# Prints the services that apt would add for the requirements in a list. dnf and Homebrew start no service.
new_services() {
    [ "$manager" = apt ] || return 0
    for name in $1; do
        case $name in
            redis) service=redis-server ;;
            initdb) service=postgresql ;;
            nginx | nats-server) service=$name ;;
            *) continue ;;
        esac
        has_service "$service" || echo "$service"
    done
}

has_service() {
    for path in "lib/systemd/system/$1.service" "etc/systemd/system/$1.service" "etc/init.d/$1"; do
        [ ! -e "${SETUP_SYSTEM_ROOT:-}/$path" ] || return 0
    done
    return 1
}

# Debian's packages enable and start their servers, but the tests start their own.
disable_service() {
    if [ -d "${SETUP_SYSTEM_ROOT:-}/run/systemd/system" ]; then
        as_root systemctl --quiet disable --now "$1"
    elif [ -e "${SETUP_SYSTEM_ROOT:-}/etc/init.d/$1" ]; then
        as_root update-rc.d "$1" disable && as_root invoke-rc.d --quiet "$1" stop
    fi >/dev/null || say "Cannot disable the new $1 service. The tests do not need it."
}

# Installs as many requirements in a list as the package manager offers. The caller must check what is still missing.
install_system_packages() {
    case $manager in
        none) return 0 ;;
        apt | dnf)
            [ "$(id -u)" = 0 ] || say "Administrator rights are needed to install: $(echo "$1" | tr '\n' ' ')"
            as_root true || return 0
            ;;
    esac
    # One unreachable repository makes the update fail, but the others are still usable.
    [ "$manager" != apt ] || as_root apt-get -q update >/dev/null || true
    names=$(for name in $1; do usable_packages "$name"; done)
    [ -n "$names" ] || return 0
    say "Installing system packages:$names"
    services=$(new_services "$1")
    # shellcheck disable=SC2086  # a list of names
    case $manager in
        apt) as_root env DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends $names ;;
        dnf) as_root dnf -q install -y $names ;;
        brew) brew install $names ;;
    esac >/dev/null || say "$manager could not install these packages."
    for service in $services; do
        ! has_service "$service" || disable_service "$service"
    done
}

# Explains how to install each requirement in a list.
explain_missing() {
    say "Cannot install the following automatically. Install them, then run the command again."
    for name in $1; do
        say ""
        say "$(lookup "$name" description)"
        suggest "Debian, Ubuntu  sudo apt install" "$(lookup "$name" apt)"
        suggest "Fedora          sudo dnf install" "$(lookup "$name" dnf)"
        suggest "Homebrew        brew install" "$(lookup "$name" brew)"
        case $name in
            compiler) say "  macOS           xcode-select --install" ;;
            webkit)
                say "  Arch            sudo pacman -S webkit2gtk-4.1"
                say "  openSUSE        sudo zypper install webkit2gtk3-devel"
                say "  To run the broker without WebKitGTK, use make headless."
                ;;
            python) say "  Ubuntu 22.04    sudo apt install python3.11-venv" ;;
            redis)
                say "  Ubuntu 22.04 has only Redis 6, so first add Redis's apt repository: https://redis.io/downloads"
                say "  If the server is not on the PATH, set REDIS_SERVER to its executable."
                ;;
            *browser)
                say "  Ubuntu has no such package. Use: sudo snap install chromium"
                say "  If the browser is not on the PATH, set CHROMIUM to its executable."
                ;;
        esac
    done
}

suggest() { [ -z "$2" ] || say "  $1 $2"; }

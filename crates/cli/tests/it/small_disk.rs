//! A volume that tests can fill.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    os::unix::process::CommandExt,
    path::PathBuf,
    process::{Child, Command, Stdio},
};

/// A file system of its own, in memory. It goes away with this process, however that ends.
pub struct SmallDisk {
    pub dir: PathBuf,
    guard: Child,
}

impl SmallDisk {
    pub fn new(mebibytes: u32) -> Self {
        let dir = std::env::temp_dir().join(format!("pgqueue-small-disk-{:x}", rand::random::<u64>()));
        fs::create_dir_all(&dir).unwrap();
        let script = r#"[ "$(id -u)" = 0 ] || as_root="sudo -n"
            $as_root mount -t tmpfs -o size="$1"m,mode=1777 tmpfs "$0" && echo mounted
            read -r _
            $as_root umount -l "$0"; rmdir "$0""#;
        let mut command = Command::new("/bin/sh");
        // Ctrl-C at the terminal must end the tests, not this.
        command
            .args(["-c", script])
            .arg(&dir)
            .arg(mebibytes.to_string())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .process_group(0);
        let mut guard = command.spawn().unwrap();
        let mut said = String::new();
        BufReader::new(guard.stdout.take().unwrap()).read_line(&mut said).unwrap();
        assert_eq!(said, "mounted\n", "a full disk is tried on a tmpfs, which only root can mount");
        Self { dir, guard }
    }

    /// To the last byte.
    pub fn fill(&self) {
        let mut ballast = fs::File::options().create(true).append(true).open(self.dir.join("ballast")).unwrap();
        while ballast.write_all(&[0; 4096]).is_ok() {}
    }

    pub fn leave_free(&self, mebibytes: u64) {
        let stats = nix::sys::statvfs::statvfs(&self.dir).unwrap();
        let bytes = stats.blocks_available() * stats.fragment_size() - (mebibytes << 20);
        fs::write(self.dir.join("ballast"), vec![0; bytes.try_into().unwrap()]).unwrap();
    }

    pub fn make_room(&self) {
        fs::remove_file(self.dir.join("ballast")).unwrap();
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        drop(self.guard.stdin.take());
        let _ = self.guard.wait();
    }
}

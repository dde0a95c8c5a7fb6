set(LINK pb_account_files)

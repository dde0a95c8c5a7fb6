set(LINK pb_s3)
